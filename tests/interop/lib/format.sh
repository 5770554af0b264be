# shellcheck shell=bash disable=SC2034,SC2154 # Variables are shared with the other files of ../run.
# Sourced by ../run: compares `kraftlog format` with the `kafka-storage format` of this release.

three_voters=1@127.0.0.1:9091,2@127.0.0.1:9092,3@127.0.0.1:9093
three_controllers=1@127.0.0.1:9091:MkU3OEVBNTcwNTJENDM2Qg,2@127.0.0.1:9092:ZTVjNmE4ZDktN2YxMC00Yg,3@127.0.0.1:9093:cGxhaW4tZGlyZWN0b3J5LQ
scram_alice='SCRAM-SHA-256=[name=alice,salt=MTIzNDU2Nzg5MDEyMzQ1Ng==,iterations=4096,password=alice-secret]'
scram_bob='SCRAM-SHA-512=[name=bob,salt=c2FsdHNhbHQ=,saltedpassword=mT0yyUUxnlJaC99HXgRTSYlbuqa4FSGtJCJfTMvjYCE=,iterations=8192]'
format_modes=(
    standalone standalone-advertised standalone-r-3.9 standalone-r-4.0 initial-controllers initial-controllers-of-others
    no-initial-controllers static-voters static-voters-r-3.3 broker broker-two-dirs combined-two-dirs metadata-log-dir
    features kraft-version scram ignore-formatted
    initial-controllers-with-users no-initial-controllers-with-users static-voters-with-users broker-with-users combined-two-dirs-with-users
)
# SCRAM users and features, as in a new cluster that must be secure from its first start.
with_users=(--feature transaction.version=1 --add-scram "$scram_alice" --add-scram "$scram_bob")
# What `kraftlog format` needs to write the files of this release.
case $line in
    4.4) of_release=(--layout 4.4) ;;
    *) of_release=(--layout 4.3 --release-version "$line") ;;
esac

format_arguments() { # MODE: sets the values below
    # config: arguments of `properties`, with @ for the parent folder of the log directories; first: the same for an earlier
    # format of only some of the directories; arguments: those of the format command; random: the voter that gets a random directory id, or -.
    local controller=(1 controller CONTROLLER://127.0.0.1:9091)
    local combined=(1 'broker,controller' 'PLAINTEXT://127.0.0.1:9094,CONTROLLER://127.0.0.1:9091')
    local broker=(4 broker PLAINTEXT://127.0.0.1:9094)
    local dynamic=bootstrap:127.0.0.1:9091
    config=("${controller[@]}" "$dynamic" @/data) arguments=(--standalone) random=1 first=()
    case ${1%-with-users} in
        standalone) ;;
        standalone-advertised) config+=(advertised.listeners=CONTROLLER://controller-1.example:19091) ;;
        standalone-r-3.9) arguments+=(--release-version 3.9) ;;
        standalone-r-4.0) arguments+=(-r 4.0 -f eligible.leader.replicas.version=1) ;;
        initial-controllers) arguments=(--initial-controllers "$three_controllers") random=- ;;
        initial-controllers-of-others) arguments=(-I "${three_controllers#*,}") random=- ;;
        no-initial-controllers) arguments=(--no-initial-controllers) random=- ;;
        static-voters) config[3]=$three_voters arguments=() random=- ;;
        static-voters-r-3.3) config[3]=$three_voters arguments=(-r 3.3) random=- ;;
        broker) config=("${broker[@]}" "$dynamic" @/data) arguments=() random=- ;;
        broker-two-dirs) config=("${broker[@]}" "$dynamic" '@/data-a,@/data-b') arguments=() random=- ;;
        combined-two-dirs) config=("${combined[@]}" "$dynamic" '@/data-a,@/data-b') ;;
        metadata-log-dir) config=("${combined[@]}" "$dynamic" '@/data-a,@/data-b' metadata.log.dir=@/meta) ;;
        features) arguments+=(--feature group.version=0 --feature transaction.version=1) ;;
        kraft-version) arguments=(--no-initial-controllers --feature kraft.version=1) random=- ;;
        scram) arguments+=(--add-scram "$scram_alice" --add-scram "$scram_bob") ;;
        ignore-formatted) config=("${combined[@]}" "$dynamic" '@/data-a,@/data-b') arguments+=(--ignore-formatted) first=("${combined[@]}" "$dynamic" @/data-b) ;;
    esac
    case $1 in *-with-users) arguments+=("${with_users[@]}") ;; esac
}

format_all() { # formats a directory for each mode with both programs; one JVM runs all of Kafka's formats
    local mode side dir script=$work/format/storage pairs=$work/format/pairs
    mkdir -p "$work/format"
    : >"$script"
    : >"$pairs"
    for mode in "${format_modes[@]}"; do
        format_arguments "$mode"
        dir=$work/format/$mode
        mkdir -p "$dir/kafka" "$dir/ours"
        for side in kafka ours; do
            properties "${config[@]//@\//$dir/$side/}" >"$dir/$side.properties"
            [ ${#first[@]} -eq 0 ] || properties "${first[@]//@\//$dir/$side/}" >"$dir/$side.first.properties"
        done
        if [ ${#first[@]} -gt 0 ]; then
            (IFS=$'\t'; echo "$dir/kafka.first.out"$'\t'"format"$'\t'-c$'\t'"$dir/kafka.first.properties"$'\t'-t$'\t'"$cluster_id"$'\t'--standalone) >>"$script"
            "$kraftlog" format -c "$dir/ours.first.properties" -t "$cluster_id" "${of_release[@]}" --standalone >"$dir/ours.first.out" 2>"$dir/ours.first.err"
        fi
        (IFS=$'\t'; set -- "$dir/kafka.out" format -c "$dir/kafka.properties" -t "$cluster_id" ${arguments[@]+"${arguments[@]}"}; echo "$*") >>"$script"
        "$kraftlog" format -c "$dir/ours.properties" -t "$cluster_id" "${of_release[@]}" ${arguments[@]+"${arguments[@]}"} >"$dir/ours.out" 2>"$dir/ours.err"
        echo "exit $?" >>"$dir/ours.out"
        printf '%s\t%s\t%s\t%s\n' "$mode" "$dir/kafka" "$dir/ours" "$random" >>"$pairs"
    done
    driver storage "$script" 2>"$work/format/storage.err"
    driver same-format "$pairs" >"$work/format/results" 2>"$work/format/results.err"
}

# With the same arguments, both programs must write the same names and bytes, and print the same text. Not compared are the file
# `.lock`, and the bytes that must differ. driver/SameFormat.java names those, and the modes that kraftlog makes stricter.
format_same() { # compares the two directories and outputs; the mode is the end of case_name
    local mode=${case_name#format/} dir
    dir=$work/format/$mode where=$work/format/$mode
    local result
    result=$(sed -n "s/^$mode\t//p" "$work/format/results")
    grep -q '^exit 0$' "$dir/ours.out" || { why="kraftlog format failed: $(head -3 "$dir/ours.err" | tr '\n' ' ')"; return 1; }
    grep -q '^exit 0$' "$dir/kafka.out" || { why="kafka-storage failed: $(tail -2 "$dir/kafka.out" | tr '\n' ' ')"; return 1; }
    [ "$result" = same ] || { why=${result:-"not compared: $(tail -1 "$work/format/results.err")"}; return 1; }
    # Kafka 4.1 does not print this line.
    [ "$line" != 4.1 ] || sed -i '/^Bootstrap metadata: /d' "$dir/ours.out"
    # Kafka prints the lines for several directories in hash order. It also prints salts and keys, which we never do.
    diff <(sed -E "s#$dir/kafka/#DIR/#g; s/(salt|storedKey|serverKey)=\[[^]]*\]/\1=(redacted)/g" "$dir/kafka.out" | sort) <(sed "s#$dir/ours/#DIR/#g" "$dir/ours.out" | sort) >"$dir/output.diff" ||
        { why="the output differs: $(head -3 "$dir/output.diff" | cut -c1-300 | tr '\n' ' ')"; return 1; }
    said="same names, bytes, and output as Kafka, and the expected modes"
}

# Each result must equal the directory that Kafka's tool writes without a kill. Needs strace.
format_interrupted() { # kills the command before each step that changes files, and runs it again
    command -v strace >/dev/null || { missing="no strace"; return 1; }
    local dir=$work/interrupted call nth at count=0 kafka=$work/format/combined-two-dirs-with-users/kafka
    mkdir -p "$dir"
    : >"$dir/pairs"
    format_arguments combined-two-dirs-with-users
    for call in write sync rename unlink; do
        for ((nth = 1; ; nth++)); do
            at=$dir/$call-$nth
            mkdir "$at"
            properties "${config[@]//@\//$at/}" >"$at.properties"
            killed_format $call $nth "$at.properties" "${arguments[@]}" || break
            our_format "$at.properties" "${arguments[@]}" || was_complete "$at.properties" || { why="killed before $call $nth, then: $why"; return 1; }
            printf '%s\t%s\t%s\t%s\n' "killed before $call $nth" "$kafka" "$at" "$random" >>"$dir/pairs"
            count=$((count + 1))
        done
    done
    where=$dir/results
    driver same-format "$dir/pairs" >"$where" 2>"$dir/results.err"
    if ! [ "$(grep -c 'same$' "$where")" -eq $count ] || [ $count -eq 0 ]; then
        why="$count kills; $(grep -vm1 'same$' "$where")"
        return 1
    fi
    said="killed at $count steps; after the second run, the same names and bytes as Kafka, and the expected modes"
}

was_complete() { # PROPERTIES: the second run was refused because the first one was killed after it had formatted everything
    grep -q 'is already formatted' "$1.format.err" && ! grep -q '^ *not formatted:' "$1.format.err"
}

killed_format() { # CALL NTH PROPERTIES ARGUMENT...: kills the command before its NTH system call with CALL in its name; fails if it ends earlier
    # In a subshell, because a shell prints a message about a killed program.
    (strace -f -o "$3.trace" -e "inject=/$1:signal=KILL:when=$2" "$kraftlog" format -c "$3" -t "$cluster_id" "${@:4}"; exit $?) >"$3.killed.out" 2>&1
    [ $? -eq 137 ]
}
