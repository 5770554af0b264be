# shellcheck shell=bash
# The parts of the set `changed` take hours, and find a fault only after a change of their subject. This file names the subjects.

base=${BASE:-$RELEASED}

is_subject_of() { # PART FILE
    case $1:$2 in
    *:*.md) return 1 ;;

    # Unsafe code. In `io`, it relies on the safe code around it.
    asan-*:.ci/sanitize) ;;
    asan-*:io/src/sim/*) return 1 ;;
    asan-*:io/src/*) ;;
    asan-*:*.rs) grep -qsE '^[^"/]*\bunsafe (\{|fn|impl|extern)' "$2" ;;

    # The simulators and the tests that must find the mistakes.
    mistakes-*:tests/mistakes/run | mistakes-*:io/src/sim/*) ;;
    mistakes-quorum:tests/mistakes/quorum-* | mistakes-quorum:tests/src/crash/quorum/* | mistakes-quorum:engine/tests/*/lost_disks.rs) ;;
    mistakes-caller:tests/mistakes/careless/* | mistakes-caller:engine/tests/*/careless_caller/*) ;;
    mistakes-observer:tests/mistakes/observer/* | mistakes-observer:operators/replica/src/simulation/*) ;;
    mistakes-log:tests/mistakes/*/* | mistakes-log:tests/mistakes/quorum-* | mistakes-log:tests/src/crash/*/*) return 1 ;;
    mistakes-log:tests/mistakes/* | mistakes-log:tests/src/crash/*) ;;

    # System calls, code for one platform, and dependencies. Any line of Rust can need a newer compiler.
    platform-*:.ci/platform) ;;
    # Our own crates have no checksum, so a new version number of them does not count.
    platform-*:Cargo.lock) ! git diff --quiet -G'^checksum' "$base" -- Cargo.lock 2>/dev/null ;;
    platform-oldest-rust:*.rs | platform-oldest-rust:*Cargo.toml) ;;
    platform-*:*.rs) grep -qsE '\b(libc|rustix|nix)::|target_(os|env|arch)' "$2" ;;

    *) return 1 ;;
    esac
}

# Sets `changed_files` to those whose content differs from BASE, committed or not. Without that commit, all files count.
read_changed_files() {
    mapfile -d '' changed_files < <(
        exec 2>/dev/null
        git diff -z --name-only --find-renames=100% --diff-filter=r "$base" -- || git ls-files -z
        git ls-files -z --others --exclude-standard
    )
}

has_changed_subject() { # PART
    local file
    for file in "${changed_files[@]}"; do
        ! is_subject_of "$1" "$file" || return 0
    done
    return 1
}
