# Sourced by ../drill: the one JVM that has all clients of a drill and their ledger (../ledger/), and what makes JVMs start quickly.
# shellcheck shell=bash disable=SC2034,SC2154 # the variables are those of the other files in this folder

requests='' answers='' # the pipes to and from that JVM
answer=''              # the result of the last request

prepare_drills() {
    local jars=${classpath#*:}
    # Warnings must not mix with the answers of the clients. Nodes that live for seconds gain little from compiled code.
    jvm+=(-Xlog:disable -Xlog:all=warning:stderr -Xms128m -XX:CompileThresholdScaling=4 "-Dstep.seconds.max=$step_seconds_max")
    compile_ledger "$jars" || exit 1
    use_class_archive "$jars"
}

compile_ledger() { # JARS: once for each release and version of the sources; sets classpath
    local folder tmp
    folder=$here/target/ledger/$version-$(cat "$own_folder"/ledger/*.java | cksum | tr -d ' ')
    # Kafka's jars come first, because an archive of classes is valid only for the beginning of a class path.
    classpath=$1:$folder/classes
    [ ! -d "$folder" ] || return 0
    tmp=$folder.$$
    mkdir -p "$tmp/classes"
    cp "$own_folder"/ledger/*.java "$tmp/"
    if [ "$line" != 4.4 ]; then
        rm "$tmp/ShareGroup.java"
        sed -i 's/utils\.internals\.Exit/utils.Exit/' "$tmp/Tools.java"
    fi
    # The jars name other jars and annotations that Maven does not fetch.
    javac -J-XX:TieredStopAtLevel=1 -proc:none -Xlint:all,-path,-classfile -Werror -encoding UTF-8 -cp "$1" -d "$tmp/classes" "$tmp"/*.java >&2 ||
        { rm -rf "$tmp"; echo "cannot compile the ledger for Kafka $version" >&2; return 1; }
    publish "$tmp" "$folder"
}

use_class_archive() { # JARS: nodes start faster with it. It is made once, from the classes that a small cluster loads.
    local archive why where case_name=class-archive
    archive=${1%/*}-$(java -version 2>&1 | cksum | tr -d ' ').jsa
    if [ ! -f "$archive" ]; then
        jvm+=("-XX:DumpLoadedClassList=$work/classes-%p.list")
        start_cluster 0 separate && ask create orders 11:12:13 && ask begin first orders && ask commit && ask commit-offsets readers orders &&
            stop_broker 13 TERM
        stop_all
        unset 'jvm[-1]'
        # A killed JVM leaves half a line.
        sed -s '$d; s/ id: .*//' "$work"/classes-*.list | awk '!seen[$0]++' >"$work/classes"
        java "${jvm[@]}" -Xshare:dump "-XX:SharedClassListFile=$work/classes" "-XX:SharedArchiveFile=$archive.$$" -cp "$1" >"$work/classes.log" 2>&1 &&
            mv "$archive.$$" "$archive"
    fi
    [ ! -f "$archive" ] || jvm+=("-XX:SharedArchiveFile=$archive")
}

start_clients() {
    [ -z "$requests" ] || exec {requests}>&- {answers}<&-
    mkfifo "$cluster/requests" "$cluster/answers"
    node_log[clients]=$cluster/clients.log
    java "${jvm[@]}" "-Dlog4j2.configurationFile=$work/tool.log4j.properties" -cp "$classpath" Clients \
        <"$cluster/requests" >"$cluster/answers" 2>"$cluster/clients.log" &
    node_pid[clients]=$!
    # With a reader of its own, this shell gets no SIGPIPE if the JVM has ended.
    exec {requests}<>"$cluster/requests" {answers}<"$cluster/answers"
    write_tool_scripts
}

ask() { # REQUEST WORD...: see ../ledger/Clients.java; sets answer
    local IFS=$'\t' reply
    echo "$*" >&"$requests"
    IFS= read -r -t $((2 * step_seconds_max)) -u "$answers" reply || reply='failed the clients do not answer'
    answer=${reply#* }
    [ "${reply%% *}" != ok ] || return 0
    IFS=' '
    why="${*:1:3}: ${answer:0:600}" where=$cluster/clients.log
    return 1
}

run_tool() { # CLASS ARGUMENT...: as one of Kafka's scripts
    local code=0
    ask tool "$cluster/tool.out" "$@" || { code=1; echo "$answer" >&2; }
    cat "$cluster/tool.out"
    return $code
}

write_tool_scripts() { # the script that ends the suspension runs in another shell, which does not have our functions
    local class=kafka.admin.ConfigCommand
    [ "$line" != 4.4 ] || class=org.apache.kafka.tools.ConfigCommand
    mkdir "$cluster/bin"
    write_tool_script kafka-configs.sh "$class"
    write_tool_script kafka-metadata-quorum.sh org.apache.kafka.tools.MetadataQuorumCommand
}

write_tool_script() { # NAME CLASS
    {
        echo '#!/usr/bin/env bash'
        declare -p cluster requests answers step_seconds_max
        declare -f ask run_tool
        echo "run_tool $2 \"\$@\""
    } >"$cluster/bin/$1"
    chmod +x "$cluster/bin/$1"
}
