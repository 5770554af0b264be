# shellcheck shell=bash
# The parts of `.ci/long`. Each one runs in a shell of its own, and ends at its first failure. Split a part that needs more than 30
# minutes on two cores, with its builds.
#
# A part is in one or two sets:
#   evening   one part for each kind of check, with the oldest and the newest Kafka
#   more      what `--for` repeats with new seeds: the random parts, the releases of Kafka in between, and the long runs
#   rare      checks that only a change of their guards makes necessary
#
# MINUTES is an estimate for two cores. A build that several parts share counts for the first of them.

source .ci/guards.sh

# `seeds FIRST END` prints this range, moved to the seeds of this run.
seeds() { echo "$((FIRST_SEED + $1))..$((FIRST_SEED + $2))"; }

parts() { # CALL: runs `CALL NAME SETS MINUTES GUARDS DESCRIPTION COMMAND...` for each part
    parts_with_random_tests "$1"
    parts_with_kafka "$1"
    parts_under_kafkas_raft "$1"
    parts_with_our_voter "$1"
    parts_with_builds "$1"
    parts_that_run_alone "$1"
}

# Two parts with the same resource never run at the same time, and `machine` excludes all other parts.
#
# The rest needs no entry. The scripts with Kafka reserve their ports, and make new work directories. Cargo locks a build directory,
# and the parts that share one build each program with the same features. So none replaces a program that another one runs.
resource_of() { # NAME
    case $1 in
    load-memory | rescued | *-verdicts) echo machine ;;
    mistakes-log | mistakes-quorum | mistakes-caller) echo patched-tree ;;
    effects-old-faults | agreement-old-stores) echo old-program ;;
    s3 | drill-cases) echo install-of-seaweedfs ;;
    platform-* | release-*) echo toolchains ;;
    *fuzz*) echo fuzzers ;;
    *) echo "$1" ;;
    esac
}

parts_with_random_tests() {
    local part=$1 number mistakes="tests/mistakes !tests/mistakes/careless" caller
    caller="$LOADER_CODE $(modules $ENGINE_TESTS careless_caller support)"

    $part crash evening,more 10 "$LOADER_CODE $EXPLORATION" "Power cuts in pairs of operations; injected mistakes" crashes
    $part repair-crashes evening 4 "$TOOLS_CODE $EXPLORATION tests/src/crash/repair $FIXTURES" \
        "Power cuts in repairs and their undo; every changed bit" \
        crashes_in_repairs
    $part crash-short evening 1 "$LOG_CODE $EXPLORATION tests/tests/crash.rs" "Every case of tests/tests/crash.rs" \
        with KRAFTLOG_CRASHES=all optimized_test -p kraftlog-tests --test crash
    $part quorums evening,more 8 "$LOADER_CODE $EXPLORATION" "5,000 histories of three and five nodes" crash --quorums 5000 --seed $((FIRST_SEED + 1))
    $part lost-disks evening,more 2 "$LOADER_CODE $(modules $ENGINE_TESTS member support)" "1,000 histories in which voters lose their disks" \
        with "KRAFTLOG_FIRST_SEED=$FIRST_SEED" KRAFTLOG_SEEDS=500 test_crates kraftlog --test behaviour member::lost_disks
    $part mistakes-log evening 5 "$LOG_CODE $EXPLORATION $mistakes" "The crash exploration finds each planted mistake" \
        tests/mistakes/run tests/mistakes/[!q]*.patch
    $part mistakes-quorum evening 12 "$LOADER_CODE $EXPLORATION $mistakes" "The histories of a quorum find each planted mistake" \
        tests/mistakes/run tests/mistakes/q*.patch
    $part model evening,more 1 "$LOG_CODE $(below $ENGINE_TESTS model support)" \
        "200 sequences of random operations agree with a plain list" \
        with "KRAFTLOG_FIRST_SEED=$FIRST_SEED" KRAFTLOG_SEEDS=200 test_crates kraftlog --test behaviour model::
    $part careless-caller evening,more 3 "$caller" "1,000 histories of a caller that makes any calls in any order" \
        with "KRAFTLOG_FIRST_SEED=$FIRST_SEED" KRAFTLOG_SEEDS=1000 test_crates kraftlog --test behaviour a_careless_caller
    $part careless-task evening,more 3 "$caller $ENGINE_TESTS/task_ends.rs" "100 such histories on the executor of the log, and 100 ends of it" \
        with "KRAFTLOG_FIRST_SEED=$FIRST_SEED" KRAFTLOG_SEEDS=100 test_crates kraftlog --test behaviour -- a_careless_task task_ends::
    $part slow-disk rare 3 "io/src/task io/src/system $ENGINE_TESTS/task_never_waits.rs tests/slow-disk" \
        "A timer ticks beside a log whose disk takes 200 ms for each call" tests/slow-disk
    $part mistakes-caller evening 4 "$caller $(below tests/mistakes run careless)" "The careless caller finds each planted mistake" \
        tests/mistakes/careless/run
    $part careless-neighbour evening,more 2 "$LOG_CODE $(modules $ENGINE_TESTS careless_neighbour support)" \
        "300 times, another program removes, replaces, moves, or truncates a file of an open log" \
        with "KRAFTLOG_FIRST_SEED=$FIRST_SEED" KRAFTLOG_SEEDS=300 test_crates kraftlog --test behaviour careless_neighbour::
    $part kills evening,more 5 "$LOG_CODE tests/Cargo.toml $(below tests/tests process_death.rs support) $ENGINE_TESTS/support/way.rs" \
        "1,000 kills in each way to append" \
        with KRAFTLOG_KILLS=1000 test_crates kraftlog-tests --test process_death

    local obstacles
    obstacles="$TOOLS_CODE engine tools $FIXTURES $(below tests cases not-run without-uring src/without_uring.rs src/bin/without-uring)"
    $part without-uring evening 11 "$obstacles" "The tests of the engine and the tools with each kind of obstacle to io_uring" \
        with "KRAFTLOG_FIRST_SEED=$FIRST_SEED" tests/without-uring eperm kill silent memlock
    $part without-uring-errors more 6 "$obstacles" "The same tests when io_uring is refused with two other error codes" \
        with "KRAFTLOG_FIRST_SEED=$FIRST_SEED" tests/without-uring enosys enomem

    $part fit evening,more 1 "$TOOLS_CODE $(below tests Cargo.toml src/fit src/image)" "50,000 histories of the model of replication" \
        with "SEEDS=$(seeds 0 50000)" optimized_test -p kraftlog-tests --lib fit::model
    $part restore-series evening,more 2 "$TOOLS_CODE $(commands restore) $(below $CLI_TESTS/fit series.rs cluster.rs)" \
        "150 series of restores shorten no retention without a warning" \
        with "SEEDS=$(seeds 0 150)" test_crates kraftlog-cli --test behaviour fit::series
    $part backups evening,more 4 "$BACKUP_CODE $FIXTURES $(below backup/tests/behaviour histories.rs support.rs)" \
        "Backups of 100 generated histories" \
        with "SEEDS=$(seeds 0 100)" test_crates kraftlog-backup --test behaviour a_line_has
    $part backup-years evening,more 1 "$BACKUP_CODE $(below backup/tests/behaviour year support.rs)" "Two simulated years of a store" \
        with "SEEDS=$(seeds 0 2)" test_crates kraftlog-backup --test behaviour year:: -- --nocapture
    $part backup-cost evening 1 "$OBSERVER_CODE $(commands backup) $TEST_LEADER $(below $CLI_TESTS/backup cost.rs mod.rs staged_s3.rs)" \
        "The requests of an observer in stores of 500 and 50,000 backups" \
        test_crates kraftlog-cli --test behaviour backup::cost -- --include-ignored --nocapture
    $part effects evening,more 2 "$REVERT_CODE $EFFECTS_TESTS" "70 random reverts have no effect that their plans lack" \
        with "SEEDS=$(seeds 0 70)" test_crates kraftlog-cli --test behaviour undo::effects
    $part effects-old-faults rare 4 "$EFFECTS_TESTS" "200 random reverts find the faults of release 0.1.1" old_effects_are_found
    $part s3 evening 2 "$COMMANDS_CODE $OBSERVER_CODE $TEST_LEADER $FIXTURES tests/s3-server $(below $CLI_TESTS/backup s3.rs mod.rs proxy.rs)" \
        "Backups in a real S3 server" backups_in_s3
    $part simulated-observers evening,more 3 "$REPLICA_CODE" "300 histories of an observer" \
        with "SEEDS=$(seeds 0 300)" test_crates kraftlog-replica --lib histories
    $part mistakes-observer evening 5 "$REPLICA_CODE replica/mistakes" "The histories of an observer find each planted mistake" \
        with "CARGO_TARGET_DIR=$TARGET_DIR/mistakes/observer" replica/mistakes

    $part agreement evening,more 16 "$COMMANDS_CODE $AGREEMENT_TESTS" "All commands agree about damage, in 500 rounds" \
        with "SEEDS=$(seeds 0 500)" optimized_test -p kraftlog-cli --test behaviour agreement::
    $part agreement-old-faults rare 6 "$AGREEMENT_TESTS" "200 rounds of the agreement find the faults of release 0.1.0" old_faults_are_found
    $part agreement-old-stores rare 7 "$AGREEMENT_TESTS" "200 rounds of the agreement find the faults of release 0.1.1 with stores" \
        old_faults_with_stores_are_found

    # The fuzz targets include single files of other crates.
    local fuzzed
    fuzzed="$BACKUP_CODE $(below replica/src security wire) $(below cli/src base views commands/dump)"
    fuzzed+=" fuzz $EXPLORATION tests/tests/across/differential_batch.rs"
    $part asan-fuzz evening 21 "$fuzzed" \
        "All fuzz targets under AddressSanitizer, for ten seconds each" with SECONDS_EACH=10 fuzz_with_sanitizer
    $part asan-fuzz-long more 25 "$fuzzed" "All fuzz targets under AddressSanitizer, for 30 seconds each" fuzz_with_sanitizer
    for number in 1 2; do
        $part "fuzz-$number" more 16 "$fuzzed" "Half of the fuzz targets, for two minutes each" fuzz_half "$number"
    done

    # Only unsafe code can have the faults that the sanitizer finds. So this part guards that code and its direct callers.
    $part asan-tests evening 13 "$LOG_CODE io/tests $(below replica Cargo.toml src/security src/net) tests/clients .ci/sanitize" \
        "The tests of unsafe code under AddressSanitizer" .ci/sanitize
}

parts_with_kafka() {
    local part=$1 version trips restores drills twins undoes observers
    trips="$LOADER_CODE $FORMAT_CODE $(commands dump) $(script_with_kafka tests/interop/run) $INTEROP_NODE"
    trips+=" engine/examples/leader.rs tests/src/image tests/fixtures/image-4.4.0"
    restores="$COMMANDS_CODE $(script_with_kafka tests/interop/restore)"
    drills="$COMMANDS_CODE $REVERT_CODE $(script_with_kafka tests/interop/drill) tests/interop/ledger tests/s3-server"
    twins="$(script_with_kafka tests/interop/twin) tests/interop/ledger"
    undoes="$COMMANDS_CODE $REVERT_CODE $(script_with_kafka tests/interop/undo) tests/interop/ledger $INTEROP_NODE"
    observers="$COMMANDS_CODE $OBSERVER_CODE $(script_with_kafka tests/interop/observe) $INTEROP_NODE"

    # The case log/judge reads the allowed differences from the manual.
    $part round-trips evening,more 15 "$trips docs/differences.md" \
        "Kafka 4.4.0 and 4.0.2 use the files of kraftlog, and kraftlog uses theirs" \
        interop run '*' 4.4.0 4.0.2
    for version in 4.3.2 4.2.2 4.1.2; do
        $part "round-trips-$version" more 5 "$trips" "The round trips with Kafka $version" interop run '*' "$version"
    done
    # With this part, the round trips need not guard the tools.
    $part tool-trips rare 3 \
        "$TOOLS_CODE $FORMAT_CODE $(commands check_start dump info) $(script_with_kafka tests/interop/run) $INTEROP_NODE tests/src/fit" \
        "The cases of the round trips that use a fit, check-start, or info" interop run 'fit/* join/* diverge/*' 4.4.0

    $part restore evening 14 "$restores" "Restored quorums of Kafka 4.4.0 and 3.7.2" interop restore '[!m]*' 4.4.0 3.7.2
    for version in 4.3.2 4.0.2 3.9.1; do
        $part "restore-$version" more 7 "$restores" "Restored quorums of Kafka $version" interop restore '[!m]*' "$version"
    done
    $part migrated evening 2 "$restores" "A cluster that Kafka has migrated from ZooKeeper is backed up, lost, and restored" \
        interop restore migrated 3.9.1

    $part drill-seeds evening,more 6 "$drills" \
        "Seeded restores with surveys lose no record: two with Kafka 4.4.0, one with 3.7.2" seeded_drills
    $part drill-slips evening,more 6 "$drills" "After each of the six slips, a command refuses, or its advice leads back" \
        with "DRILL_SEEDS=$(seeds 1 6)" interop drill 'slip/*' 4.4.0
    $part drill-cases evening 22 "$drills" "The drills that have a name" named_drills
    for version in 4.0.2 3.9.1; do
        $part "drill-$version" more 4 "$drills" "Three seeded drills with Kafka $version" \
            with "DRILL_SEEDS=$(seeds 1 3)" interop drill 'seed/*' "$version"
    done

    $part twins evening,more 8 "$COMMANDS_CODE $REVERT_CODE $twins" \
        "Rescued topics equal their twins: two seeds with Kafka 4.4.0 and with 3.9.1" with "TWIN_SEEDS=$(seeds 1 2)" interop twin '*' 4.4.0 3.9.1
    for version in 4.4.0 3.9.1; do
        $part "twins-$version" more 20 "$COMMANDS_CODE $REVERT_CODE $twins" "Ten more seeds of the twins with Kafka $version" \
            with "TWIN_SEEDS=$(seeds 3 12)" interop twin '*' "$version"
    done
    $part twins-old-faults rare 7 "$twins" "One seed of the twins finds the faults of release 0.1.2" old_rescues_are_found

    $part undo evening,more 17 "$undoes" "History and revert on clusters of Kafka 4.4.0 and 3.9.1" interop undo '*' 4.4.0 3.9.1

    $part observe-cases evening 10 "$observers" "Observers follow Kafka 4.4.0 and 3.9.1, in all cases but those of soak and newer-kafka" \
        interop observe '[!ln]*' 4.4.0 3.9.1
    for version in 4.3.2 4.0.2; do
        $part "observe-$version" more 3 "$observers" "Observers follow Kafka $version" interop observe '*' "$version"
    done
    $part newer-kafka evening 8 "$observers" "Backups continue behind a proxy that adds unknown records and tags" \
        interop observe 'newer/*' 4.4.0
    $part soak evening 11 "$observers" "An observer runs for ten minutes beside a busy quorum" \
        with OBSERVE_SECONDS=600 interop observe long-run 4.4.0
    $part soak-hour more 61 "$observers" "An observer runs for an hour, and its disk space must stop growing" \
        with OBSERVE_SECONDS=3600 interop observe long-run 4.4.0

    $part repair evening 3 "$COMMANDS_CODE $OBSERVER_CODE $(script_with_kafka tests/interop/repair)" \
        "Follows the advice of a refused repair" interop repair '*' 4.4.0
}

parts_under_kafkas_raft() {
    local part=$1 run=tests/kafka-node/run code
    code="$(code_of --required tests/kafka-node) tests/kafka-node !tests/kafka-node/expected-failures.txt $(script_with_kafka $run)"

    $part raft-simulation evening,more 7 "$code" "Kafka's Raft simulation on each back end: 30 seeds in memory, and three on the disk" \
        raft_simulation
    $part raft-power-cuts evening,more 3 "$code" "50 seeds with a power cut at each restart; it finds a missing sync" \
        with "SEEDS=$(seeds 1 50)" $run 'power-cuts/*'
    # It only reads its result with `verify` and `shell`. The drills and the observers check these commands with Kafka.
    $part raft-live evening 8 "$code $FORMAT_CODE" "Kafka's controllers run on the engine through 50 kills" $run live
}

parts_with_our_voter() {
    local part=$1 code
    # As raft-live, these parts only read their results with the tools.
    code="$(code_of examples/voter) $FORMAT_CODE $(script_with_kafka tests/interop/voter)"
    code+=" $(below tests/kafka-node/lib live.sh programs.sh quorum.sh)"

    $part voter-roles evening 7 "$code" "The example voter follows Kafka's controllers, leads them, and begins their cluster" \
        voter 'live/[!k]*'
    $part voter-kills evening,more 8 "$code" "A quorum of the example voter and Kafka's controllers loses no topic in 50 kills" \
        voter live/kills
}

parts_with_builds() {
    local part=$1 platform all_targets
    local products checks=".ci/platform .ci/preprocess-only"
    products="$MANIFESTS $(with_dependencies cli engine)"
    all_targets="$products examples benches !benches/compare $(below tests Cargo.toml src tests not-run kafka-node/Cargo.toml kafka-node/bridge)"

    $part instructions evening 4 "$LOADER_CODE benches !benches/compare" \
        "Decode, encode, and append stay within their instructions" instructions
    $part api evening 15 "$(code_of engine replica backup) tests/released-api $(below .ci semver preprocess-only lib.sh)" \
        "The libraries keep the public API of the released commit" .ci/semver
    $part features evening 2 "$PRODUCT_CODE" "Each crate compiles without features, and with each one alone" features

    for platform in macos freebsd musl-x86_64; do
        $part "platform-$platform" evening 2 "$all_targets $checks" \
            "It compiles for $platform, with tests and benches" .ci/platform "$platform" --tests
    done
    $part platform-musl-aarch64 evening 2 "$PRODUCT_CODE $checks" "It compiles for musl-aarch64" .ci/platform musl-aarch64
    $part platform-windows evening 1 "$PRODUCT_CODE $checks" "A build for Windows ends with one clear error" .ci/platform windows
    $part platform-oldest-rust evening 4 "$all_targets $checks" "It compiles with the oldest Rust" .ci/platform oldest-rust
    $part platform-aarch64 evening 8 "$all_targets tests/fixtures $checks" "Tests pass on ARM, under qemu" .ci/platform aarch64
    $part platform-static rare 10 "$MANIFESTS $checks io/src $(below replica/src net security) tests/interop/lib/observe-names.sh" \
        "The static program runs, and finds hosts by name" .ci/platform static

    $part packages evening 3 "$products README.md docs/embedding.md .ci/packages" "Installs the last commit from its packages and from git" .ci/packages
    $part alerts evening 1 "deploy/alerts.yml $(below tests/interop release lib/release.sh alerts-test.yml alerts-two-observers-test.yml)" \
        "The alert rules, in promtool" with INTEROP_ONLY=alerts tests/interop/release 4.4.0

    local releases
    releases="$MANIFESTS LICENSE release deploy $(script_with_kafka tests/interop/release)"
    $part release-x86_64 evening 20 "$PRODUCT_CODE $releases" \
        "Makes and uses the archive, the Debian package, and the image" release x86_64 archive package container
    $part release-aarch64 rare 16 "$releases" "Makes the release for ARM, and uses the archive under qemu" release aarch64 aarch64
}

parts_that_run_alone() {
    local part=$1

    # It measures what threads do when they run at the same time.
    $part load-memory evening 1 "$LOADER_CODE tools/src/offline $(below $ENGINE_TESTS loader_memory.rs support)" \
        "Eight loads on 16 threads leave little more memory than on one" \
        test_crates kraftlog --test behaviour -- --ignored --nocapture loader_memory
    # It has a fixed port, and builds the program with other features.
    $part rescued evening,more 2 "$COMMANDS_CODE $AGREEMENT_TESTS $(below tests start/rescued start/Rescued.java interop/pom.xml)" \
        "Kafka starts on 30 results of repair and restore" with "SEEDS=$(seeds 0 90)" tests/start/rescued

    # These write files of the repository, which other parts read.
    $part client-verdicts evening 2 "$OBSERVER_CODE tests/clients $(script_with_kafka tests/clients/renew)" \
        "Renews Kafka's verdicts on client files" with_checked_programs tests/clients/renew
    $part authorizer-verdicts evening 1 "image/src/effects tests/authorizer $(script_with_kafka tests/authorizer/renew)" \
        "Renews the decisions of Kafka's authorizer" tests/authorizer/renew
    $part config-verdicts evening 3 \
        "tools/src/check replica/src/revert tests/config-rules $(script_with_kafka tests/config-rules/renew)" \
        "Renews Kafka's verdicts on settings and on changes of dynamic configs" config_verdicts
    $part start-verdicts rare 10 "$FIXTURES tests/start tests/interop/pom.xml tools/src/repair" \
        "Renews Kafka's verdicts on starts and repairs" start_verdicts
}

with() { # NAME=VALUE... COMMAND...: as `env`, but also for functions
    while [[ $1 == *=* ]]; do export "${1?}" && shift; done
    "$@"
}

optimized_test() { cargo_test --profile crash "$@"; }

crash() { # ARGUMENT...
    # The build of the tests has this program, too. `cargo run` would build it again with other features.
    cargo test --locked --profile crash -p kraftlog-tests --test crash --no-run
    "$TARGET_DIR/crash/crash" "$@"
}

crashes() {
    crash --seconds 60 --seed $((FIRST_SEED + 1))
    crash --mistakes
}

crashes_in_repairs() {
    crash --repair
    KRAFTLOG_BITS=all optimized_test -p kraftlog-tests --lib bit_tests
}

backups_in_s3() {
    try_weed || not_run "backups in S3 (SeaweedFS is missing; install it or micromamba)"
    test_crates kraftlog-cli --test behaviour -- --ignored backup::s3
}

# In that release, each command judged a directory by itself.
old_faults_are_found() {
    is_found_in "$RELEASED_0_1_0" old-rules agreement::commands_agree \
        '1: restore chooses between two histories' \
        '2: repair succeeds although records are missing [leader-epoch-checkpoint]' \
        '2: check-start says "would start" without a warning [the index of a missing segment]' \
        '2: verify says sound [a changed epoch]' \
        '2: verify says sound [a snapshot beyond the log]'
}

old_effects_are_found() {
    is_found_in "$RELEASED_0_1_1" old-stores undo::effects 'outside the plan' access records
}

# In that release, the commands had three readers of a store.
old_faults_with_stores_are_found() {
    is_found_in "$RELEASED_0_1_1" old-stores agreement::stores \
        '5: verify passes several names, but not each of them' \
        '5: history reads a backup of a newer format'
}

is_found_in() { # COMMIT FOLDER TEST RULE...: the test shows that the binary of this commit breaks these rules
    local old=$TARGET_DIR/$2 rule
    build_old "$1" "$old"

    SEEDS=0..200 KRAFTLOG_BIN=$old/debug/kraftlog test_crates kraftlog-cli --test behaviour "$3" >"$old/found" || true
    for rule in "${@:4}"; do
        grep -FxA2 "violated $rule" "$old/found" || failed "not found: $rule"
    done
}

# That release showed aborted records after a torn or preallocated end, left time indexes incomplete, and lost replicas.
old_rescues_are_found() {
    local old=$TARGET_DIR/old-rescues found
    build_old "$RELEASED_0_1_2" "$old"

    TWIN_SEEDS=1 KRAFTLOG_BIN=$old/debug/kraftlog tests/interop/twin 4.4.0 | tee "$old/found" || true
    ! grep -q '^skip' "$old/found" || return 0
    for found in 'aborted records:torn' 'aborted records:preallocated' 'missing records:quiet' 'replicas:replicated' 'search by time:short-segments'; do
        grep -qE "${found%:*} \[([^]]* )?${found#*:}[] ]" "$old/found" || failed "not found: $found"
    done
}

build_old() { # COMMIT FOLDER: the program is then FOLDER/debug/kraftlog
    need_commits "$1"
    mkdir -p "$2/source"
    git archive "$1" | tar -xC "$2/source"
    cargo build --manifest-path "$2/source/Cargo.toml" --target-dir "$2" -p kraftlog-cli
}

fuzz() { # [TARGET]...
    need_cargo_tool cargo-fuzz 0.13.2
    SEED=$FIRST_SEED fuzz/smoke "$@"
}

fuzz_half() { # 1|2
    local targets
    mapfile -t targets < <(basename -s .rs fuzz/fuzz_targets/*.rs | sed -n "$1~2p")
    SECONDS_EACH=120 fuzz "${targets[@]}"
}

fuzz_with_sanitizer() {
    share_openssl
    # The sanitizer keeps freed memory for some time.
    CARGO_TARGET_DIR=$TARGET_DIR/sanitize-fuzz SANITIZER=address RSS_MB=2048 fuzz
}

with_checked_programs() { # COMMAND...: gives it optimized programs with debug assertions and checks for overflows
    # These are the builds of the parts `agreement` and `crash`.
    [ -n "${KRAFTLOG_BIN:-}" ] || cargo test --locked --profile crash -p kraftlog-cli --test behaviour --no-run
    [ -n "${INTEROP_NODE_BIN:-}" ] || cargo test --locked --profile crash -p kraftlog-tests --test crash --no-run

    KRAFTLOG_BIN=${KRAFTLOG_BIN:-$TARGET_DIR/crash/kraftlog} INTEROP_NODE_BIN=${INTEROP_NODE_BIN:-$TARGET_DIR/crash/interop-node} "$@"
}

interop() { # SCRIPT CASES VERSION...
    local version seed=$((FIRST_SEED + 1))
    for version in "${@:3}"; do
        echo "tests/interop/$1 with Kafka $version"
        INTEROP_ONLY=$2 JUDGE_SEEDS=$(seeds 1 51) UNDO_SEED=$seed DRILL_SEEDS=${DRILL_SEEDS:-$seed} \
            with_checked_programs "tests/interop/$1" "$version"
    done
}

voter() { # CASES
    [ -n "${VOTER_BIN:-}" ] || cargo build --locked --profile crash -p kraftlog-voter
    VOTER_BIN=${VOTER_BIN:-$TARGET_DIR/crash/kraftlog-voter} VOTER_SEED=$((FIRST_SEED + 1)) interop voter "$1" 4.4.0
}

seeded_drills() {
    # The named drills have the first seed.
    DRILL_SEEDS=$(seeds 2 3) interop drill 'seed/*' 4.4.0
    interop drill 'seed/*' 3.7.2
}

named_drills() {
    # Without the S3 server, the case `store` says "not run".
    try_weed || true
    interop drill '*' 4.4.0
}

raft_simulation() {
    SEEDS=$(seeds 1 30) LOGS_IN=/dev/shm tests/kafka-node/run simulation/portable
    SEEDS=$(seeds 31 60) LOGS_IN=/dev/shm tests/kafka-node/run simulation/uring
    SEEDS=$(seeds 61 63) tests/kafka-node/run 'simulation/*'
}

config_verdicts() {
    tests/config-rules/renew
    test_crates kraftlog-cli --test behaviour -- check_start_settings:: broker_configs::
}

start_verdicts() {
    may_skip tests/start/renew --all
    test_crates kraftlog-cli --tests -- check_start damage_table verify::
}

instructions() {
    need_program valgrind valgrind
    cargo run --locked --release -p kraftlog-benches --bin instructions -- --may-skip
}

features() {
    local choice
    share_openssl
    for choice in kraftlog-codecs/{,gzip,snappy,lz4,zstd} kraftlog-io/{,uring,testing,sim} kraftlog/{,uring,sim,metrics,loader,image} \
        $(each_feature kraftlog-core engine/core) $(each_feature kraftlog-tools tools) kraftlog-backup/ kraftlog-cli/{,observe}; do
        CARGO_INCREMENTAL=0 cargo check --locked --target-dir "$TARGET_DIR/features" -p "${choice%/*}" --no-default-features --features "${choice#*/}"
    done
}

each_feature() { # PACKAGE FOLDER: prints `PACKAGE/`, and `PACKAGE/FEATURE` for each feature
    echo "$1/"
    sed -nE "/^\[features\]/,/^\[/s#^([a-z0-9_-]+) = .*#$1/\1#p" "$2/Cargo.toml"
}

release() { # ARCHITECTURE CASE...
    # `release/make` replaces the files of its last run, and those in target/dist may be a real release.
    export CARGO_TARGET_DIR=$TARGET_DIR/release-$1
    release/make "$1"
    INTEROP_ONLY="${*:2}" tests/interop/release 4.4.0
}
