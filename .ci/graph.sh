# shellcheck shell=bash
# The graph of the crates in the workspace, from `cargo metadata`. A crate is named by its folder. Dev-dependencies do not count.

declare -A REQUIRED_CRATES=() OPTIONAL_CRATES=()

with_dependencies() { # [--required] FOLDER...: these crates and all below them; with the option, none that only a feature adds
    local has_optional=true found=' ' next
    if [ "$1" = --required ]; then has_optional=false && shift; fi

    while [ $# -gt 0 ]; do
        next=
        if [[ $found != *" $1 "* ]]; then
            found+="$1 " next=${REQUIRED_CRATES[$1]?is not a crate of the workspace}
            if $has_optional; then next+=${OPTIONAL_CRATES[$1]}; fi
        fi
        # shellcheck disable=SC2086 # it is a list
        set -- "${@:2}" $next
    done
    echo "$found"
}

read_graph() {
    local root metadata entry folder required='' optional=''
    root=$(pwd -P)
    metadata=$(cargo metadata --quiet --offline --no-deps --format-version 1) || failed "cargo cannot read the workspace"

    # Cargo prints the dependencies of a package before the path of its manifest.
    while IFS= read -r entry; do
        folder=${entry##*path\":\""$root"/}
        folder=${folder%%\"*}

        case $entry in
        '"manifest_path"'*)
            folder=${folder%/Cargo.toml}
            REQUIRED_CRATES[$folder]=$required OPTIONAL_CRATES[$folder]=$optional
            required='' optional=''
            ;;
        *'"kind":"dev"'*) ;;
        *'"optional":true'*) optional+=" $folder" ;;
        *) required+=" $folder" ;;
        esac
    done < <(grep -oE '\{[^{}]*"path":"[^{}]*\}|"manifest_path":"[^"]*"' <<<"$metadata")
}

read_graph
