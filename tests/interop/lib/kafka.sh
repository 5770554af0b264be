# shellcheck shell=bash disable=SC2034,SC2154 # Variables are shared with the scripts that source this file.
# Sourced by ../run: fetches Kafka's jars, compiles the driver, reserves ports, starts and stops nodes.

# Limit in seconds for one step of a case. On an idle machine no step takes longer than 20 s. With 20 busy programs on two
# cores, a JVM needs minutes to start.
step_seconds_max=600

# Small heaps that start quickly. `-Duser.language`: Kafka formats file names in the locale of the JVM.
jvm=(-Xmx256m -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -XX:-UsePerfData -Duser.language=en)
node_prefix=() # a command that starts the JVM of a node, such as setpriv
declare -A node_pid=() node_log=()
cluster_id=Q3Bu0TqZTxKyZfXkL9b2Hg

fetch_kafka() { # sets classpath; fetches the jars once for each release and pom.xml; compiles the driver once for each release and version of its sources
    local jars stamp driver tmp f
    jars=$here/target/jars/$version-$(cksum <"$here/pom.xml" | tr -d ' ')
    [ -d "$jars" ] || fetch_jars "$jars" || return 1
    stamp=$(cat "$here"/driver/*.java "$here"/compat/* | cksum | tr -d ' ')
    driver=$here/target/driver/$version-$stamp
    if [ ! -d "$driver" ]; then
        tmp=$driver.$$
        mkdir -p "$tmp/src" "$tmp/classes"
        cp "$here"/driver/*.java "$tmp/src/"
        case $line in
            4.0) cp "$here/compat/Compat-4.0.java" "$tmp/src/Compat.java" ;;
            *) cp "$here/compat/Compat-4.4.java" "$tmp/src/Compat.java" ;;
        esac
        if [ -f "$here/compat/$line.sed" ]; then
            local renames=(-f "$here/compat/$line.sed")
            [ "$line" != 4.1 ] || renames+=(-f "$here/compat/4.2.sed")
            for f in "$tmp"/src/*.java; do
                sed "${renames[@]}" "$f" >"$f.new" && mv "$f.new" "$f"
            done
        fi
        local sources=("$tmp"/src/*.java)
        [ "$line" != 3 ] || sources=(-sourcepath "$tmp/src" "$tmp/src/Driver.java")
        javac -nowarn -Xlint:none -encoding UTF-8 -cp "$jars/*" -d "$tmp/classes" "${sources[@]}" >&2 ||
            { rm -rf "$tmp"; echo "cannot compile the driver for Kafka $version" >&2; return 1; }
        publish "$tmp" "$driver"
    fi
    classpath="$driver/classes:$jars/*"
}

fetch_jars() { # FOLDER [POM]
    local tmp=$1.$$ attempt maven=(mvn)
    # Maven does not lock its local repository against a parallel run.
    mkdir -p "$here/target"
    ! command -v flock >/dev/null || maven=(flock "$here/target/maven.lock" mvn)

    for attempt in 1 2 3; do
        "${maven[@]}" -q -B -f "${2:-$here/pom.xml}" "-Dkafka.version=$version" "-DoutputDirectory=$tmp" dependency:copy-dependencies >&2 &&
            { publish "$tmp" "$1"; return 0; }
        rm -rf "$tmp"
        echo "attempt $attempt of 3 to fetch Kafka $version with Maven failed" >&2
        sleep $((attempt * 5))
    done
    return 1
}

publish() { # FROM TO: gives a complete folder its name, unless a parallel run was faster
    mv -T "$1" "$2" 2>/dev/null || rm -rf "$1"
}

write_log_config() { # also sets driver_command
    local name level target
    for name in server tool; do
        case $name in server) level=INFO target=SYSTEM_OUT ;; *) level=ERROR target=SYSTEM_ERR ;; esac
        cat >"$work/$name.log4j.properties" <<END
status = error
rootLogger.level = $level
rootLogger.appenderRefs = out
rootLogger.appenderRef.out.ref = OUT
appender.out.type = Console
appender.out.name = OUT
appender.out.target = $target
appender.out.layout.type = PatternLayout
appender.out.layout.pattern = [%d] %p %m (%c)%n
END
    done
    driver_command=(java "${jvm[@]}" -Xmx1g "-Dlog4j2.configurationFile=$work/tool.log4j.properties" -cp "$classpath" Driver)
}

driver() { # COMMAND...: runs Kafka's own classes
    (become_driver "$@")
}

become_driver() { # COMMAND...: replaces the shell, so that the id of a background process is that of the JVM
    exec "${driver_command[@]}" "$@"
}

client() { # OUT BOOTSTRAP|controller:BOOTSTRAP OPERATION...
    driver client "${@:2}" >"$1" 2>&1 && return 0
    why="client: $(grep -v '^\[' "$1" | tail -1 | cut -c1-400)"
    where=$1
    return 1
}

port_next=23000 port_last=22999

reserve_ports() { # sets port_next and port_last: the next 20 ports up to 23999 that no other run has
    # Minutes pass between the choice of a port and the start of its node, so a check for listeners is not enough
    # if several runs share a machine. The nodes inherit the lock: it is held until the last of them has ended.
    local block lock folder=${TMPDIR:-/tmp}/kraftlog-interop-$UID
    mkdir -p "$folder" || return 1
    for ((block = (port_next - 23000) / 20; block < 50; block++)); do
        exec {lock}>"$folder/ports-$block.lock"
        if ! command -v flock >/dev/null || flock -n "$lock"; then
            port_next=$((23000 + block * 20)) port_last=$((23000 + block * 20 + 19))
            return 0
        fi
        exec {lock}>&-
    done
    why="other runs use all ports from $port_next to 23999"
    return 1
}

free_port() { # sets port: the next port of this run on which no other program listens
    while true; do
        [ "$port_next" -le "$port_last" ] || reserve_ports || return 1
        port=$port_next
        port_next=$((port_next + 1))
        (exec 3<>"/dev/tcp/127.0.0.1/$port") 2>/dev/null || return 0
    done
}

properties() { # ID ROLES LISTENERS VOTERS|bootstrap:SERVERS LOG_DIRS [LINE]...: prints a server.properties
    local id=$1 roles=$2 listeners=$3 voters=$4 dirs=$5
    shift 5
    echo "process.roles=$roles"
    echo "node.id=$id"
    echo "controller.listener.names=CONTROLLER"
    echo "listeners=$listeners"
    echo "log.dirs=$dirs"
    case $voters in
        bootstrap:*) echo "controller.quorum.bootstrap.servers=${voters#bootstrap:}" ;;
        *) echo "controller.quorum.voters=$voters" ;;
    esac
    echo "offsets.topic.replication.factor=1"
    echo "log.index.size.max.bytes=4096"
    # The default, 128 MiB, is half of the heap.
    echo "log.cleaner.dedupe.buffer.size=8388608"
    # A broker that was killed can register again only after its session has ended.
    echo "broker.session.timeout.ms=6000"
    echo "initial.broker.registration.timeout.ms=$((step_seconds_max * 1000))"
    # The defaults are 1 s for an election and 2 s for a request and for a leader without a sign of life. On a busy machine,
    # elections then repeat for minutes, and followers cancel their fetches.
    echo "controller.quorum.election.timeout.ms=3000"
    echo "controller.quorum.request.timeout.ms=10000"
    echo "controller.quorum.fetch.timeout.ms=15000"
    printf '%s\n' "$@"
}

start_node() { # NAME PROPERTIES...: writes its output to NAME.log in the folder of PROPERTIES; several nodes share one process
    local program=(kafka.Kafka)
    [ $# -eq 2 ] || program=(Driver nodes)
    node_log[$1]=$(dirname "$2")/$1.log
    where=${node_log[$1]}
    : >"$where"
    (
        # A node that inherits the input of `hold_directory` would keep it open.
        [ -z "$hold_in" ] || exec {hold_in}>&-
        exec ${node_prefix[@]+"${node_prefix[@]}"} java "${jvm[@]}" "-Dlog4j2.configurationFile=$work/server.log4j.properties" -cp "$classpath" "${program[@]}" "${@:2}"
    ) >"$where" 2>&1 </dev/null &
    node_pid[$1]=$!
}

running() { # PID of a background process of this run
    # Asks the shell, not the system: after the end of a process another one may get its id.
    [[ $'\n'$(jobs -rp)$'\n' == *$'\n'"$1"$'\n'* ]]
}

wait_log() { # NAME PATTERN [COUNT]: waits until the node has logged COUNT lines (1) with PATTERN; fails when the node ends without them
    local log=${node_log[$1]} end=$((SECONDS + step_seconds_max)) ended=
    until [[ $(grep -cE "$2" "$log") -ge ${3:-1} ]]; do
        where=$log
        [ -z "$ended" ] || { why="node $1 ended before '$2': $(last_error "$log")"; return 1; }
        [ "$SECONDS" -lt "$end" ] || { why="node $1 did not log '$2' in $step_seconds_max s: $(last_error "$log")"; return 1; }
        # After the end of the node, search its log once more.
        if running "${node_pid[$1]}"; then sleep 0.2; else ended=1; fi
    done
}

wait_started() { # NAME
    wait_log "$1" 'Kafka Server started'
}

wait_active() { # NAME
    local active='Activated periodic tasks'
    [ "$line" != 3 ] || active='Becoming the active controller'
    wait_log "$1" "QuorumController id=[0-9]+\\] $active" && wait_started "$1"
}

last_error() { # LOG: the last lines that name a cause
    grep -E ' (ERROR|FATAL) |^Exception|^Caused by|Exception:' "$1" | tail -3 | cut -c1-400 | tr '\n' '|'
}

no_faults() { # NAME: fails if Kafka logged a fault, also one that it survived
    if grep -qE 'fatal fault|Encountered (fatal|nonFatal|metadata loading|metadata publishing|quorum controller) fault' "${node_log[$1]}"; then
        where=${node_log[$1]}
        why="node $1 logged a fault: $(last_error "$where")"
        return 1
    fi
}

wait_end() { # NAME: waits until the node has ended; sets node_status
    local end=$((SECONDS + step_seconds_max))
    while running "${node_pid[$1]}"; do
        if [ "$SECONDS" -ge "$end" ]; then
            where=${node_log[$1]} why="node $1 did not end in $step_seconds_max s"
            return 1
        fi
        sleep 0.2
    done
    wait "${node_pid[$1]}" 2>/dev/null
    node_status=$?
    unset "node_pid[$1]"
}

signal_node() { # NAME SIGNAL
    ! running "${node_pid[$1]}" || kill "-$2" "${node_pid[$1]}" 2>/dev/null
}

stop_node() { # NAME: an orderly stop
    signal_node "$1" TERM
    wait_end "$1" || return 1
    case $node_status in
        0 | 143) ;;
        *) where=${node_log[$1]} why="node $1 stopped with status $node_status"; return 1 ;;
    esac
}

kill_node() { # NAME: kill -9
    signal_node "$1" KILL
    wait "${node_pid[$1]}" 2>/dev/null
    unset "node_pid[$1]"
}

stop_all() { # ends what this run started and a failed or interrupted case left running
    local name
    for name in "${!node_pid[@]}"; do kill_node "$name"; done
    release_directory
}
