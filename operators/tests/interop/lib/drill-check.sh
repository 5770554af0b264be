# Sourced by ../drill: what a restored cluster must have and do.
#
# - No broker has set a replica aside. Each topic has its id and its partitions, and the ISRs become complete.
# - A consumer reads each acknowledged record once, at its offset, and no aborted or removed record. Of a compacted topic, it reads the
#   last value of each key.
# - Groups have their offsets. Producers, transactions, and commits of offsets continue, and no offset is used twice.
# - The records are still there after retention and compaction have run on each broker, before and after the end of the suspension.
# - The files that the broker joins have kept are unchanged, and no node has logged a fault.
# shellcheck shell=bash disable=SC2034,SC2154 # the variables are those of the other files in this folder

records=0 # how many acknowledged records the last check has read

check_restored() { # all checks, while the settings are suspended and after that
    # The new producer of the id `first` also aborts a transaction that was open at the loss.
    ask check-topics && ask check-groups && produce && ask begin first orders && ask commit || return 1
    ask begin second orders && ask abort && ask commit-offsets readers orders || return 1
    await_cleaning && check_records || return 1
    end_suspension && check_settings && produce && await_cleaning && check_records && ask check-groups && settle || return 1
    where=$desk/kept
    [ -z "$(kept_files | comm -13 - "$where")" ] || { why="a file that --join kept is gone or changed: $(kept_files | comm -13 - "$where" | head -1)"; return 1; }
    no_faults_ever
}

check_records() {
    ask check-records && records=$answer
}

check_settings() {
    # Without a copy, a topic keeps all records until the operator adds its settings.
    if grep -q -e --rebuild "$desk/plan"; then
        ask await-setting orders retention.ms=-1
    else
        ask await-setting orders retention.ms=86400000 && ask await-setting compacted cleanup.policy=compact
    fi
}

await_cleaning() { # waits until retention and the cleaner have run on each broker: they remove records of two new topics
    local each
    each=$(IFS=,; echo "${up[*]}")
    ask create probe-retention "$each" retention.ms=3600000 && ask age probe-retention 2 || return 1
    ask create probe-cleaner "$each" cleanup.policy=compact segment.ms=1 && ask age probe-cleaner 1 && ask produce probe-retention probe-cleaner || return 1
    # The cleaner leaves the last segment alone. A later timestamp begins a new one.
    ask age probe-cleaner 0 && ask produce probe-cleaner && ask await-empty probe-retention && ask await-compaction probe-cleaner &&
        ask delete probe-retention && ask delete probe-cleaner
}

conclude() { # TEXT: ends a case that has passed
    stop_all
    said="$records acknowledged records were read once; $1${chosen:+; chosen:${chosen//$cluster\//}}"
}
