# shellcheck shell=bash
# What the checks in this folder share.

# The newest released commit. Its public API must stay. It has that of the earlier releases, unless `docs/upgrading.md` says otherwise.
export RELEASED=461a6c0fb31108e4afb556780c60ce47251a8f8e
# The last release with the number 0.1.0. A benchmark and a part of `long` compare with it.
export RELEASED_0_1_0=d5ff22324b25f45b1a9713ab89591f79fa3bb9fe
# `lint-scripts` leaves out the scripts of this release.
export RELEASED_BEFORE_SHELLCHECK=20c419b5bc393cd1144b3102570425141c86491c
NOT_RUN=125

# Ends a check that this machine cannot do.
not_run() {
    echo "not run: $*"
    exit "$NOT_RUN"
}

# Runs a check. It is no failure if the check says "not run".
may_skip() {
    "$@" || [ "$?" -eq "$NOT_RUN" ]
}

# `with_summary SCRIPT` runs the calling script again, and then names each of its checks that did not run.
with_summary() {
    [ -z "${HAS_SUMMARY:-}" ] || return 0
    local log code=0 skipped
    log=$(mktemp)
    HAS_SUMMARY=1 bash "$1" 2>&1 | tee "$log" || code=$?
    skipped=$(grep -aE '^(not run:|skip [^ ]+: not run:) ' "$log" | sort -u) || true
    rm -f "$log"
    [ -z "$skipped" ] || printf '\n=== not run (%s)\n%s\n' "$(wc -l <<<"$skipped")" "$skipped"
    exit "$code"
}

# `need_program PROGRAM PACKAGE...` installs Debian's packages if the program is missing and this user may do it.
need_program() {
    command -v "$1" >/dev/null ||
        { apt-get update && apt-get install -y --no-install-recommends "${@:2}"; } >/dev/null 2>&1 ||
        not_run "$0 ($1 is missing; install ${*:2})"
}

# `need_target TRIPLE` installs Rust's standard library for it.
need_target() {
    [ -d "$(rustc --print target-libdir --target "$1")" ] || rustup target add "$1" ||
        not_run "$0 (the standard library for $1 is missing)"
}

# `need_cargo_tool CRATE VERSION [OPTION]...` builds a tool once for all checkouts of this user, and puts it on the PATH.
need_cargo_tool() {
    local root=${XDG_CACHE_HOME:-$HOME/.cache}/kraftlog/$1-$2
    # Optimization takes longer than it saves. `--debug` would not help: that profile of a tool may optimize all dependencies.
    [ -x "$root/bin/$1" ] ||
        CARGO_PROFILE_RELEASE_OPT_LEVEL=0 CARGO_PROFILE_RELEASE_LTO=off CARGO_PROFILE_RELEASE_CODEGEN_UNITS=16 CARGO_PROFILE_RELEASE_DEBUG=0 \
            env -u CARGO_TARGET_DIR -u CARGO_BUILD_BUILD_DIR cargo install --quiet --locked --root "$root" "$1@$2" "${@:3}"
    PATH=$root/bin:$PATH
}

# Sets WEED to the S3 server SeaweedFS. If it is missing, micromamba installs it from conda-forge.
need_weed() {
    local prefix=${CARGO_TARGET_DIR:-$PWD/target}/seaweedfs
    WEED=${WEED:-$(command -v weed || echo "$prefix/bin/weed")}
    export WEED
    [ -x "$WEED" ] || ! command -v micromamba >/dev/null || micromamba create -q -y -p "$prefix" -c conda-forge seaweedfs
}

# `need_commits COMMIT...` fetches those that this checkout does not have.
need_commits() {
    local commit
    for commit in "$@"; do
        git cat-file -e "$commit^{tree}" 2>/dev/null ||
            GIT_TERMINAL_PROMPT=0 git fetch --quiet origin "$commit" ||
            not_run "$0 (commit $commit is not in this checkout and cannot be fetched)"
    done
}

# Builds the OpenSSL of Cargo.lock once, in the dev profile, for all later calls of cargo. Otherwise each build directory, platform, and
# set of features would build it again, for minutes.
share_openssl() {
    [ -z "${OPENSSL_DIR:-}" ] || return 0
    local built
    built=$(cargo build --locked -p openssl-sys --target-dir "${CARGO_TARGET_DIR:-$PWD/target}/openssl" \
        --message-format json-render-diagnostics)
    OPENSSL_DIR=$(sed -n 's|.*"native=\([^"]*/openssl-build/[^"]*\)/lib".*|\1|p' <<<"$built")
    [ -f "$OPENSSL_DIR/lib/libssl.a" ] || { echo "failed: the build of OpenSSL has no libssl.a" >&2 && return 1; }
    export OPENSSL_DIR OPENSSL_NO_VENDOR=1 OPENSSL_STATIC=1
}
