# shellcheck shell=bash disable=SC2034 # parts.sh uses the variables.
# The guards of the parts of `.ci/long`. A part guards the product code that it runs, and its own tests and scripts.
#
# A guard is a file or a folder. One that begins with `!` takes a path out again, and the longest guard that contains a path decides. So
# `cli/src !cli/src/commands cli/src/commands/dump` has one command, but no other. Of two equal guards, the one without `!` wins.
#
# A folder does not guard its Markdown files. A part names a page only if its result depends on that page, and `.ci/run` cannot show that.

source .ci/graph.sh

is_guarded() { # PATH GUARDS: a folder counts if the guards have a file in it
    local path=$1 guard name longest='' is_inside=false
    for guard in $2; do
        name=${guard#!}
        if [[ $guard != '!'* && $name/ == "$path"/* ]]; then return 0; fi

        if [[ $path/ == "$name"/* ]] && { [ ${#name} -gt ${#longest} ] || [ "$guard" = "$longest" ]; }; then
            longest=$name
            if [[ $guard == '!'* ]]; then is_inside=false; else is_inside=true; fi
        fi
    done
    [[ $path != *.md ]] && $is_inside
}

sorted_guards() { # GUARDS: each one once, and without those that have no effect
    local guard
    for guard in $1; do
        [[ $guard == '!'* && " $1 " == *" ${guard#!} "* ]] || echo "$guard"
    done | LC_ALL=C sort -u | paste -sd ' '
}

code_of() { # [--required] FOLDER...: these crates and those that they depend on, without their tests and examples
    local crate
    printf '%s ' "$MANIFESTS"
    for crate in $(with_dependencies "$@"); do crates "$crate"; done
}

crates() { # FOLDER...: only these, without their tests and examples
    local path
    for path in "${@/%//src}" "${@/%//build.rs}"; do [ ! -e "$path" ] || printf '%s ' "$path"; done
    printf '%s ' "${@/%//Cargo.toml}"
}

modules() { # FOLDER NAME...: the folder or the file of each module of Rust
    local name
    for name in "${@:2}"; do
        if [ -d "$1/$name" ]; then printf '%s ' "$1/$name"; else printf '%s ' "$1/$name.rs"; fi
    done
}

commands() { modules cli/src/commands "$@"; } # NAME...: of the program

below() { # FOLDER PATH...
    local paths=("${@:2}")
    printf '%s ' "${paths[@]/#/$1/}"
}

script_with_kafka() { # SCRIPT: with Kafka's driver, and the files of tests/interop/lib that it reads
    printf '%s ' "$1"
    below tests/interop pom.xml compat driver lib/kafka.sh lib/kraftlog.sh
    sed -nE 's#^\. .*(here|\)|interop)/(lib/[a-z-]+\.sh)"?( .*)?$#tests/interop/\2#p' "$1" | tr '\n' ' '
}

# The product.

MANIFESTS="Cargo.toml Cargo.lock .cargo"
TOOLS_CODE="$(code_of tools)"
BACKUP_CODE="$(code_of backup)"
REPLICA_CODE="$(code_of replica) !replica/src/revert"
PRODUCT_CODE="$(code_of cli engine)"

# The tests of the engine import `kraftlog`, which also depends on the tools. They run no tool, so the graph begins at the core.
LOG_CODE="$(code_of --required engine/core) $(crates engine)"
LOADER_CODE="$(code_of engine/core) $(crates engine)"

# The program depends on all libraries, but a command runs only some of them. Each command runs this code.
PROGRAM_CODE="$(crates cli) !cli/src/commands $(commands mod)"
FORMAT_CODE="$LOG_CODE $PROGRAM_CODE $(commands format random_uuid)"
# The commands that work on files. The tests of each one look at its result with several of the others.
COMMANDS_CODE="$BACKUP_CODE $FORMAT_CODE $(commands backup check_start diff dump history info repair restore shell verify)"
OBSERVER_CODE="$REPLICA_CODE $FORMAT_CODE $(crates backup) $(commands observe)"
REVERT_CODE="$OBSERVER_CODE replica/src/revert $(commands revert)"

# What several parts use of the tests.

FIXTURES="tests/Cargo.toml tests/src/fixtures.rs tests/fixtures !tests/fixtures/earlier-versions"
ENGINE_TESTS=engine/tests/behaviour
CLI_TESTS=cli/tests/behaviour
EXPLORATION="tests/Cargo.toml tests/src/bin/crash tests/src/crash !tests/src/crash/repair $ENGINE_TESTS/support/wrapped.rs"
TEST_LEADER="tests/Cargo.toml tests/src/leader $(below $CLI_TESTS support.rs observe/quorum.rs)"
INTEROP_NODE="tests/Cargo.toml tests/src/bin/interop-node tests/src/leader"
AGREEMENT_TESTS="$FIXTURES $(below $CLI_TESTS agreement support.rs backup/mod.rs)"
EFFECTS_TESTS="$TEST_LEADER $CLI_TESTS/undo/effects"
