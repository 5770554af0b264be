# shellcheck shell=bash
# The parts of the set `changed` take hours, and find a fault only after a change of their subject. This file names the subjects.
# A file counts as changed if its content differs from the commit BASE, committed or not. Without that commit, all files count.

UNSAFE_CODE='^[^"/]*\bunsafe (\{|fn|impl|extern)'
# A system call, code for one platform, or the checksum of a dependency. Our own crates have no checksum in Cargo.lock.
PLATFORM_LINE='\b(libc|rustix|nix)::|target_(os|env|arch)|^checksum = '

read_changes() { # sets changed_files and platform_files
    mapfile -d '' changed_files < <(files_with_changes .)
    mapfile -d '' platform_files < <(files_with_changes "$PLATFORM_LINE" '*.rs' '*Cargo.toml' Cargo.lock)
}

files_with_changes() { # PATTERN [PATH]...: prints those with a changed line that matches
    exec 2>/dev/null
    git diff -z --name-only --find-renames -G"$1" "${BASE:-$RELEASED}" -- "${@:2}" || git ls-files -z -- "${@:2}"
    git ls-files -z --others --exclude-standard -- "${@:2}" | xargs -0r grep -lZE -- "$1"
}

has_changed_subject() { # PART
    local file
    [[ $1 != platform-* || ${#platform_files[@]} -eq 0 ]] || return 0

    for file in "${changed_files[@]}"; do
        ! is_subject_of "$1" "$file" || return 0
    done
    return 1
}

is_subject_of() { # PART FILE
    case $1:$2 in
    *:*.md) return 1 ;;

    # The simulators, and the tests that must find the mistakes.
    mistakes-*:io/src/sim/*) ;;
    mistakes-log:tests/src/support/* | mistakes-quorum:tests/src/support/* | mistakes-caller:tests/src/support/*) ;;
    mistakes-log:tests/src/bin/crash/* | mistakes-quorum:tests/src/bin/crash/*) ;;
    mistakes-quorum:tests/mistakes/quorum-* | mistakes-quorum:tests/src/crash/quorum/* | mistakes-quorum:engine/tests/*/lost_disks.rs) ;;
    mistakes-caller:tests/mistakes/careless/* | mistakes-caller:engine/tests/*/careless_caller/*) ;;
    mistakes-observer:tests/mistakes/observer/* | mistakes-observer:operators/replica/src/simulation/*) ;;
    mistakes-log:tests/mistakes/*/* | mistakes-log:tests/mistakes/quorum-* | mistakes-log:tests/src/crash/*/*) return 1 ;;
    mistakes-log:tests/mistakes/*.patch | mistakes-log:tests/src/crash/*) ;;

    # Any line of Rust can need a newer compiler.
    platform-oldest-rust:*.rs) ;;

    # The real back ends. Their unsafe code and their system calls rely on the code around them.
    *:io/src/sim/*) return 1 ;;
    asan-*:io/src/* | platform-*:io/src/*) ;;

    # Other unsafe code, also that of a new version of a dependency.
    asan-tests:operators/replica/src/security/*) ;;
    asan-*:Cargo.lock) [[ " ${platform_files[*]} " == *" Cargo.lock "* ]] ;;
    asan-*:*.rs) grep -qsE "$UNSAFE_CODE" "$2" ;;

    *) return 1 ;;
    esac
}
