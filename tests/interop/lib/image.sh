# Sourced by ../run: Kafka's metadata image as the judge of random histories, and of the records of fits.
# shellcheck shell=bash disable=SC2034,SC2154 # cases.sh sets and reads these variables.

# Random histories with every record type and version run through both images. After each batch, both must give the same snapshot records,
# also for older metadata.versions, and name the same data that such a version cannot store. Kafka must refuse the records that we refuse.
# The tests in tests/src/image compare with the stored digests of this case, without Java.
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

# The fits come from the model of replication in tests/src/fit. Kafka's image must have the same topics, partitions, and configs as ours.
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
