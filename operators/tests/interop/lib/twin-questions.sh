# Sourced by ../twin: answers the refusals of `kraftlog restore`. It uses only their text, and what the application knows: the
# transactional.ids of its writers, when they wrote, and how they ended each transaction.
# shellcheck shell=bash disable=SC2034,SC2154 # the variables are those of the other files in this folder

questions=0 # how many the rescue has asked

answer_questions() { # adds to `options` until `restore` prints a plan
    local code before question refusal
    questions=0
    while true; do
        refusal=$desk/questions-after-$questions before=$questions
        (cd "$desk" && "$kraftlog" restore -c "$cluster/1.properties" "${options[@]}") >/dev/null 2>"$refusal"
        code=$?
        [ $code -ne 0 ] || return 0

        while IFS= read -r question; do
            if [ $code -eq 5 ] && answer_question "$question"; then questions=$((questions + 1)); fi
        done < <(questions_in "$refusal")
        [ "$questions" -eq "$before" ] || continue

        why="question: restore ended with status $code, and the application has no answer: $(head -c 600 "$refusal" | tr '\n' ' ')" where=$refusal
        return 1
    done
}

questions_in() { # FILE: prints each question that offers options as one line, without its number, and with tabs between its lines
    awk '/^    / { text = text "\t" substr($0, 5); next } { print text; text = $0 } END { print text }' "$1" |
        grep -E $'^  .*\t *--' | sed -E 's/^  ([0-9]+\. )?//; s/\t +/\t/g'
}

answer_question() { # QUESTION: fails if it has no answer, or has got it before
    local choice=''
    case $1 in
        *'has an open transaction'*) choose_outcome "$1" ;;
        # The metadata has the topic that a client has created since the deletion.
        *'topics have the name'*) choice=$(tr '\t' '\n' <<<"$1" | grep -F 'not in the copy' | grep -oE -e '^--choose-topic[ =][^ ]+') ;;
        *'the replicas of '*) choose_replica "$1" ;;
    esac
    [[ -n $choice && $choice != *$'\n'* && " ${options[*]} " != *" $choice "* ]] || return 1

    local words
    read -ra words <<<"$choice"
    options+=("${words[@]}")
}

choose_replica() { # QUESTION: sets choice to the longest replica that was in sync
    local sides
    sides=$(tr '\t' '\n' <<<"$1" | grep -e '^--choose-replica')
    if grep -qF 'in sync at the deletion' <<<"$sides"; then
        sides=$(grep -F 'in sync at the deletion' <<<"$sides")
    else
        echo "question [$(cut -d' ' -f4 <<<"${1%%-0 differ*}")]: it names no replica that was in sync" >>"$differences"
    fi
    choice=$(sed -E 's/^(--choose-replica [^ ]+).* offsets [0-9]+ to ([0-9]+).*/\2 \1/' <<<"$sides" | sort -n | tail -1 | cut -d' ' -f2-)
}

choose_outcome() { # QUESTION: sets choice
    local partition writer='' second
    local name_pattern='transactional\.id "([^"]+)"'
    local time_pattern='last record has the time ([0-9-]{10}T[0-9:.]+Z)'
    read -r partition _ <<<"$1"
    [[ $1 =~ $time_pattern ]] && second=$(date -d "${BASH_REMATCH[1]}" +%s) || return 0

    if [[ $1 =~ $name_pattern ]]; then
        writer=${BASH_REMATCH[1]}
    else
        # The seed fails, but goes on to show other faults. Here, the time alone is enough to find the transaction.
        echo "question [${partition%-0}]: it names no transactional.id" >>"$differences"
    fi
    ask twin-outcome "${partition%-0}" "$second" ${writer:+"$writer"} || return 0
    choice=$(tr '\t' '\n' <<<"$1" | grep -oE -e "^--$answer-transaction [^ ]+")
}
