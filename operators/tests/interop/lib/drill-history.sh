# Sourced by ../drill: what happens in a cluster before its loss. The seed decides the events and their order, but not the timing of Kafka.
# shellcheck shell=bash disable=SC2034,SC2154 # the variables are those of the other files in this folder

topics=()  # those that get records after each event
down=''    # the broker that does not run
story=''   # the events so far
pool=()    # the topics that events change; each has two replicas
random=0
declare -A pair=() # the brokers of partition 0 of each topic in the pool

# The backup does not have the last settings of these topics. Its settings would delete acknowledged records.
changed_topics='raised|uncompacted'

seed_random() { # SEED: $RANDOM differs between the releases of bash
    random=$(echo "$1" | cksum | cut -d' ' -f1)
}

pick() { # WORD...: sets picked to one of them
    random=$(((random * 1103515245 + 12345) % 2147483648))
    local words=("$@")
    picked=${words[(random >> 12) % $#]}
}

shuffle() { # WORD...: sets shuffled
    local left=("$@")
    shuffled=()
    while [ ${#left[@]} -gt 0 ]; do
        pick "${!left[@]}"
        shuffled+=("${left[picked]}")
        unset "left[picked]"
    done
}

pick_pair() { # [BROKER]: sets picked to two other brokers, as 11:12
    local id others=()
    for id in 11 12 13; do [ "$id" = "${1:-}" ] || others+=("$id"); done
    shuffle "${others[@]}"
    picked=${shuffled[0]}:${shuffled[1]}
}

add_topic() { # NAME REPLICAS [SETTING]...
    ask create "$@" && topics+=("$1")
}

drop_topic() { # NAME
    ask delete "$1" || return 1
    mapfile -t topics < <(printf '%s\n' "${topics[@]}" | grep -vx "$1")
}

produce() { ask produce "${topics[@]}"; }

first_topics() {
    down='' story='' pool=() pair=()
    add_topic orders 11:12:13,12:13:11,13:11:12 min.insync.replicas=2 retention.ms=86400000 &&
        add_topic compacted 12:11:13,13:12:11 cleanup.policy=compact segment.ms=100 && produce
}

use_coordinators() { # Kafka creates its internal topics only while three brokers run
    ask begin first orders && ask commit && ask commit-offsets readers orders
}

play_history() { # OUTAGES: so many times a broker stops or starts again
    local events=(move move move_directory move_directory new grow delete recreate commit abort group) i backup_at change_at
    for ((i = 0; i < $1; i++)); do events+=(outage); done
    shuffle "${events[@]}"
    events=(coordinators "${shuffled[@]}")
    # An early backup is more likely, because it lacks more.
    pick "${!events[@]}"
    backup_at=$picked
    pick "${!events[@]}"
    [ "$picked" -ge "$backup_at" ] || backup_at=$picked
    pick $(seq "$backup_at" $((${#events[@]} - 1)))
    change_at=$picked

    first_topics && ask create raised 11:13:12 retention.ms=3600000 && ask create uncompacted 13:12:11 cleanup.policy=compact segment.ms=100 &&
        event_new && event_new && event_new && produce || return 1
    story=''
    for i in "${!events[@]}"; do
        [ "$i" != "$backup_at" ] || { pick copy observe; story+=" BACKUP($picked)"; take_backup "$picked" && produce; } || return 1
        [ "$i" != "$change_at" ] || change_settings || return 1
        "event_${events[i]}" && produce || return 1
    done
    pick open none
    [ "$picked" = none ] || { story+=' open-transaction'; ask begin first orders "${pool[0]}" && ask abandon; } || return 1
    echo "$story" >"$cluster/history"
}

change_settings() {
    story+=' settings'
    ask configure TOPIC raised retention.ms=-1 && ask configure TOPIC uncompacted cleanup.policy=delete || return 1
    # A broker that has taken records for this later topic also knows the two changes.
    add_topic aged 12:11:13 retention.ms=-1 && ask age aged 30 && settle && produce || return 1
    ask age raised 2 && topics+=(raised uncompacted) && produce
}

event_coordinators() { use_coordinators; }

event_outage() {
    if [ -n "$down" ]; then
        story+=" start($down)"
        start_brokers "$down" && down=''
        return
    fi
    pick "${brokers[@]}"
    down=$picked
    pick TERM KILL
    story+=" $picked($down)"
    stop_broker "$down" "$picked"
}

create_in_pool() { # NAME
    pick_pair
    pair[$1]=$picked
    pick_pair
    add_topic "$1" "${pair[$1]},$picked"
}

event_new() {
    local name=topic-${#pair[@]}
    story+=" new($name)" pool+=("$name")
    create_in_pool "$name"
}

event_grow() {
    pick "${pool[@]}"
    local name=$picked
    story+=" grow($name)"
    pick_pair
    ask grow "$name" "$picked"
}

event_delete() {
    shuffle "${pool[@]}"
    story+=" delete(${shuffled[0]})" pool=("${shuffled[@]:1}")
    drop_topic "${shuffled[0]}"
}

event_recreate() {
    pick "${pool[@]}"
    local name=$picked
    story+=" recreate($name)"
    drop_topic "$name" && create_in_pool "$name"
}

event_move() { # away from one of its two brokers; if one is down, away from that one, which keeps its old replica
    local name
    shuffle "${pool[@]}"
    for name in "${shuffled[@]}"; do [[ ${pair[$name]} != *"$down"* ]] || break; done
    pick "${pair[$name]%:*}" "${pair[$name]#*:}"
    pick_pair "${down:-$picked}"
    story+=" move($name,$picked)" pair[$name]=$picked
    ask move "$name" "$picked"
}

event_move_directory() {
    pick "${pool[@]}"
    local name=$picked
    shuffle "${pair[$name]%:*}" "${pair[$name]#*:}"
    [ "${shuffled[0]}" != "$down" ] || shuffled=("${shuffled[1]}")
    story+=" move-directory($name,${shuffled[0]})"
    ask move-directory "$name" "${shuffled[0]}"
}

event_commit() {
    story+=' commit'
    ask begin second orders "${pool[@]}" && ask commit
}

event_abort() {
    story+=' abort'
    ask begin first orders compacted "${pool[@]}" && ask abort
}

event_group() {
    story+=' group'
    ask commit-offsets readers orders && ask commit-offsets others compacted
}
