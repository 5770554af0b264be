# Sourced by ../run: Kafka's metadata image as the judge of random histories, and of the records of fits.
# shellcheck shell=bash disable=SC2034,SC2154 # cases.sh sets and reads these variables.

image_histories() {
    local dir=$work/histories stored=$root/tests/fixtures/image-4.4.0/digests.txt
    mkdir -p "$dir"
    where=$dir.err
    why="kraftlog cannot replay the histories"
    "$interop_node" histories "$dir" >"$dir.ours" 2>"$where" || return 1
    why="Kafka cannot replay the histories"
    driver images "$dir" >"$dir.kafka" 2>"$where" || return 1
    why="the images differ"
    diff "$dir.kafka" "$dir.ours" >>"$where" || return 1
    why="the stored digests are old; copy $dir.kafka to $stored"
    cmp "$dir.kafka" "$stored" >>"$where" 2>&1 || return 1
    said="$(wc -l <"$stored") histories have the snapshot records, losses, and conflicts of Kafka's image"
}

fit_images() {
    local dir=$work/fits count
    mkdir -p "$dir"
    where=$dir.err
    why="kraftlog cannot fit the histories"
    "$interop_node" fits "$dir" 2>"$where" || return 1
    why="Kafka cannot replay the records of a fit, or its image differs"
    count=$(driver fits "$dir" 2>"$where") || return 1
    why="Kafka has replayed only $count fits"
    [ "$count" -ge 200 ] || return 1
    said="$count fits give Kafka our image: record by record, as one delta after the copy, and as one delta with the copy"
}
