# shellcheck shell=bash
# What the checks in this folder share.

# The newest released commit. Its documented programs must keep working.
export RELEASED=fd06cbae4390d7e873c38e96ff7ea8fa167e668b
# The exit status of a check that this machine cannot do, and what it prints.
NOT_RUN=125
NOT_RUN_LINE='^(not run:|skip [^ ]+: not run:) '
# The build directory of the README's commands. A check with other flags or variables uses a folder in it, so that it replaces nothing.
TARGET_DIR=${CARGO_TARGET_DIR:-target}
[[ $TARGET_DIR == /* ]] || TARGET_DIR=$PWD/$TARGET_DIR
# Tools are installed once for all checkouts of this user.
TOOLS_DIR=${XDG_CACHE_HOME:-$HOME/.cache}/kraftlog
# The workspaces beside the main one.
OTHER_WORKSPACES=(fuzz benches/compare engine/examples/openraft)
# The options of cargo for the crates of a plain `cargo test`, and for all others. Both choose the same features, and so share their libraries.
read -ra ENGINE_CRATES < <(sed -n 's/^test-engine = "test \(.*\)"/\1/p' "${BASH_SOURCE[0]%/*}/../.cargo/config.toml")
OTHER_CRATES=(--workspace "${ENGINE_CRATES[@]/--package/--exclude}")
# Many tests wait for a program or a clock. Two more threads than processors use that time.
export RUST_TEST_THREADS=${RUST_TEST_THREADS:-$(($(nproc 2>/dev/null || getconf _NPROCESSORS_ONLN) + 2))}

step() { printf '\n=== %s (%ss)\n' "$*" "$SECONDS"; }

# `print_help SCRIPT` prints the comment at its top.
print_help() { sed -n '2,/^[^#]/s/^# \{0,1\}//p' "$1"; }

# Sets first_seed from SEEDS, for a script whose parts have their own counts of seeds. Each part sets SEEDS again.
read_first_seed() {
    if ! [[ ${SEEDS:-0..} =~ ^(0|[1-9][0-9]{0,8})\.\.$ ]]; then
        echo "SEEDS: '$SEEDS' is not a range without an end, such as 1000..; each part has its own count. The number may have nine digits" >&2
        exit 2
    fi
    # shellcheck disable=SC2034 # The caller reads it.
    first_seed=${BASH_REMATCH[1]}
    unset SEEDS
}

# Ends a check that has found a fault.
failed() {
    echo "failed: $*" >&2
    exit 1
}

# Ends a check that this machine cannot do.
not_run() {
    echo "not run: $*"
    exit "$NOT_RUN"
}

# Runs a check. It is no failure if the check says "not run".
may_skip() {
    "$@" || [ "$?" -eq "$NOT_RUN" ]
}

# `with_summary SCRIPT [ARGUMENT]...` runs the calling script again, and then names each of its checks that did not run.
with_summary() {
    [ -z "${HAS_SUMMARY:-}" ] || return 0
    local log code=0
    log=$(mktemp)
    HAS_SUMMARY=1 bash "$@" 2>&1 | tee "$log" || code=$?
    print_not_run "$log"
    rm -f "$log"
    exit "$code"
}

print_not_run() { # LOG...
    local skipped
    skipped=$(grep -ahE "$NOT_RUN_LINE" "$@" | sort -u) || true
    [ -z "$skipped" ] || printf '\n=== not run (%s)\n%s\n' "$(wc -l <<<"$skipped")" "$skipped"
}

# `in_turn TOOL COMMAND...` waits until no other check installs something with this tool. Then it runs the command.
in_turn() {
    if command -v flock >/dev/null && mkdir -p "$TOOLS_DIR"; then flock --close "$TOOLS_DIR/$1.lock" "${@:2}"; else "${@:2}"; fi
}

# `need_program PROGRAM PACKAGE...` installs Debian's packages if the program is missing and this user may do it.
need_program() {
    command -v "$1" >/dev/null ||
        { in_turn apt apt-get update && in_turn apt apt-get install -y --no-install-recommends "${@:2}"; } >/dev/null 2>&1 ||
        not_run "$0 ($1 is missing; install ${*:2})"
}

# `need_target TRIPLE` installs Rust's standard library for it.
need_target() {
    [ -d "$(rustc --print target-libdir --target "$1")" ] || in_turn rustup rustup target add "$1" ||
        not_run "$0 (the standard library for $1 is missing)"
}

# `need_cargo_tool CRATE VERSION [OPTION]...` builds a tool, and puts it on the PATH.
need_cargo_tool() {
    local root=$TOOLS_DIR/$1-$2
    # For most tools, optimization takes longer than it saves. `--debug` would not help: that profile may optimize all dependencies.
    [ -x "$root/bin/$1" ] ||
        CARGO_PROFILE_RELEASE_OPT_LEVEL=${TOOL_OPT_LEVEL:-0} CARGO_PROFILE_RELEASE_LTO=off CARGO_PROFILE_RELEASE_CODEGEN_UNITS=16 \
            CARGO_PROFILE_RELEASE_DEBUG=0 \
            in_turn "$1" env -u CARGO_TARGET_DIR -u CARGO_BUILD_BUILD_DIR \
            cargo install --quiet --locked --root "$root" "$1@$2" "${@:3}"
    PATH=$root/bin:$PATH
}

# `try_conda_tool PROGRAM PACKAGE` installs a missing program from conda-forge, and puts it on the PATH. Fails without micromamba.
try_conda_tool() {
    local prefix=$TOOLS_DIR/conda-${2/=/-}
    PATH=$PATH:$prefix/bin
    command -v "$1" >/dev/null || { command -v micromamba >/dev/null && micromamba create -q -y -p "$prefix" -c conda-forge "$2"; }
}

# Sets WEED to the S3 server SeaweedFS, or fails.
try_weed() {
    [ -n "${WEED:-}" ] || { try_conda_tool weed seaweedfs && WEED=$(command -v weed) && export WEED; }
}

# Installs what the linters and the tests use. A test whose program stays missing says "not run".
install_basics() {
    local program
    cargo fmt --version >/dev/null 2>&1 || rustup component add rustfmt
    cargo clippy --version >/dev/null 2>&1 || rustup component add clippy
    for program in age curl strace; do (need_program "$program" "$program") || true; done
    (need_program mkfs.xfs xfsprogs) || true
    need_nextest
    cargo fetch --locked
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

# Gives the OpenSSL of TARGET_DIR to all later calls of cargo, which must use another build directory. Otherwise each directory and
# platform would build it again, for minutes. Call it before you change the variables of cargo or of the C compiler.
share_openssl() {
    [ -z "${OPENSSL_DIR:-}" ] || return 0
    local built
    built=$(cargo build --locked -p openssl-sys --target-dir "$TARGET_DIR" --message-format json-render-diagnostics)
    OPENSSL_DIR=$(sed -n 's|.*"native=\([^"]*/openssl-build/[^"]*\)/lib".*|\1|p' <<<"$built")
    [ -f "$OPENSSL_DIR/lib/libssl.a" ] || { echo "failed: the build of OpenSSL has no libssl.a" >&2 && return 1; }
    export OPENSSL_DIR OPENSSL_NO_VENDOR=1 OPENSSL_STATIC=1
}

check_format() {
    local folder
    cargo fmt --all --check
    for folder in "${OTHER_WORKSPACES[@]}"; do cargo fmt --manifest-path "$folder/Cargo.toml" --check; done
}

lint_workspace() {
    cargo clippy --locked --workspace --all-targets -- -D warnings
}

# `lint_other_workspace FOLDER`. A check links nothing, so it needs no C compiler.
lint_other_workspace() (
    share_openssl
    local clippy=(env "CC=$PWD/.ci/preprocess-only" CXX=true AR=true "RUSTFLAGS=--cfg fuzzing" CARGO_PROFILE_DEV_DEBUG=0)
    clippy+=(cargo clippy --locked --manifest-path "$1/Cargo.toml" --target-dir "$TARGET_DIR/lint" --bins)

    # Cargo leaves out a target that needs a feature. The others must also compile without one.
    "${clippy[@]}" --all-features --examples --tests -- -D warnings
    "${clippy[@]}" -- -D warnings
)

need_nextest() {
    try_conda_tool cargo-nextest cargo-nextest=0.9.132 || need_cargo_tool cargo-nextest 0.9.132
}

# `nextest ARGUMENT...` runs tests, and then names those that could not run. It also fails if no test is chosen.
nextest() {
    local list code=0
    need_nextest
    list=$(mktemp)

    KRAFTLOG_NOT_RUN=$list NEXTEST_TEST_THREADS=$RUST_TEST_THREADS cargo nextest run --locked "$@" 2>&1 || code=$?
    sort -u "$list"
    rm "$list"
    return "$code"
}

# `test_crate CRATE ARGUMENT...` chooses one of these two lists. With only this crate, cargo would choose other features,
# and build the dependencies again.
test_crate() {
    local build=("${OTHER_CRATES[@]}")
    [[ "${ENGINE_CRATES[*]} " != *"=$1 "* ]] || build=("${ENGINE_CRATES[@]}")
    nextest "${build[@]}" --filterset "package(=$1)" "${@:2}"
}
