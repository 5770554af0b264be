# shellcheck shell=bash disable=SC2034 # The scripts that source this file read its variables.
# Reads the variable SEEDS for all scripts. It has the same three forms as in the Rust tests:
#
#   SEEDS=7        one seed
#   SEEDS=10..20   a range, without its end
#   SEEDS=1000..   as many seeds as the script has by default, beginning there
#
# A script that needs one seed takes the first.

read_seeds() { # FIRST..END, the default: sets first_seed, and end_seed to the number after the last seed
    local text=${SEEDS:-$1} default_count=$((${1#*..} - ${1%..*}))
    # No child of the script may take these seeds for its own.
    unset SEEDS

    # With 18 digits, a sum of two numbers cannot overflow.
    if ! [[ $text =~ ^([0-9]{1,18})(\.\.([0-9]{1,18})?)?$ ]]; then
        echo "SEEDS: '$text' is not a number of at most 18 digits, or a range such as 10..20 or 1000.." >&2
        exit 2
    fi

    # Without `10#`, a leading zero would make a number octal.
    first_seed=$((10#${BASH_REMATCH[1]}))
    case $text in
        *..) end_seed=$((first_seed + default_count)) ;;
        *..*) end_seed=$((10#${BASH_REMATCH[3]})) ;;
        *) end_seed=$((first_seed + 1)) ;;
    esac

    if ((first_seed >= end_seed)); then
        echo "SEEDS: the range '$text' is empty; a range does not include its end" >&2
        exit 2
    fi
}

all_seeds() { seq "$first_seed" $((end_seed - 1)); }
