# shellcheck shell=bash
# The parts of `.ci/long`. Each one runs in a shell of its own, and ends at its first failure. Split a part that needs more than 30
# minutes on two cores, with its builds.

source .ci/guards.sh

# `seeds FIRST END` prints this range, moved to the seeds of this run.
seeds() { echo "$((FIRST_SEED + $1))..$((FIRST_SEED + $2))"; }

parts() { # CALL: runs `CALL NAME GUARDS DESCRIPTION COMMAND...` for each part
    parts_with_random_tests "$1"
    parts_with_kafka "$1"
    parts_under_kafkas_raft "$1"
    parts_with_builds "$1"
}

parts_with_random_tests() {
    local part=$1 number mistakes="tests/mistakes !tests/mistakes/careless" caller
    caller="$LOADER_CODE $(modules $ENGINE_TESTS careless_caller support)"

    $part crash "$LOADER_CODE $EXPLORATION" "Power cuts in pairs of operations; injected mistakes" crashes
    $part repair-crashes "$TOOLS_CODE $EXPLORATION tests/src/crash/repair $FIXTURES" "Power cuts in repairs and their undo; every changed bit" \
        crashes_in_repairs
    $part crash-short "$LOG_CODE $EXPLORATION tests/tests/crash.rs" "Every case of tests/tests/crash.rs, with checks for overflows" \
        with KRAFTLOG_CRASHES=all test_crates kraftlog-tests --test crash
    $part quorums "$LOG_CODE $EXPLORATION" "5,000 histories of three logs" crash --quorums 5000 --seed $((FIRST_SEED + 1))
    $part mistakes-log "$LOG_CODE $EXPLORATION $mistakes" "The crash exploration finds each planted mistake" \
        tests/mistakes/run tests/mistakes/[!q]*.patch
    $part mistakes-quorum "$LOG_CODE $EXPLORATION $mistakes" "The histories of three logs find each planted mistake" \
        tests/mistakes/run tests/mistakes/q*.patch
    $part model "$LOG_CODE $(below $ENGINE_TESTS model support)" "200 sequences of random operations agree with a plain list" \
        with "KRAFTLOG_FIRST_SEED=$FIRST_SEED" KRAFTLOG_SEEDS=200 test_crates kraftlog --test behaviour model::
    $part careless-caller "$caller" "2,000 histories of a caller that makes any calls in any order" \
        with "KRAFTLOG_FIRST_SEED=$FIRST_SEED" KRAFTLOG_SEEDS=2000 test_crates kraftlog --test behaviour careless_caller::
    $part mistakes-caller "$caller $(below tests/mistakes run careless)" "The careless caller finds each planted mistake" \
        tests/mistakes/careless/run
    $part careless-neighbour "$LOG_CODE $(modules $ENGINE_TESTS careless_neighbour support)" \
        "300 times, another program removes, replaces, moves, or truncates a file of an open log" \
        with "KRAFTLOG_FIRST_SEED=$FIRST_SEED" KRAFTLOG_SEEDS=300 test_crates kraftlog --test behaviour careless_neighbour::
    $part load-memory "$LOADER_CODE tools/src/offline $(below $ENGINE_TESTS loader_memory.rs support)" \
        "Eight loads on 16 threads leave little more memory than on one" \
        test_crates kraftlog --test behaviour -- --ignored --nocapture loader_memory
    $part kills "$LOG_CODE tests/Cargo.toml $(below tests/tests process_death.rs support)" "1,000 kills on each back end" \
        with KRAFTLOG_KILLS=1000 test_crates kraftlog-tests --test process_death
    $part without-uring "$TOOLS_CODE engine tools $FIXTURES $(below tests cases not-run without-uring src/without_uring.rs src/bin/without-uring)" \
        "The tests of the engine with each obstacle to io_uring" \
        with "KRAFTLOG_FIRST_SEED=$FIRST_SEED" KRAFTLOG_SEEDS=200 tests/without-uring
    $part fit "$TOOLS_CODE $(below tests Cargo.toml src/fit src/image)" "50,000 histories of the model of replication" \
        with "SEEDS=$(seeds 0 50000)" optimized_test -p kraftlog-tests --lib fit::model
    $part backups "$BACKUP_CODE $FIXTURES $(below backup/tests/behaviour histories.rs support.rs)" "Backups of 500 generated histories" \
        with "SEEDS=$(seeds 0 500)" test_crates kraftlog-backup --test behaviour a_line_has
    $part backup-years "$BACKUP_CODE $(below backup/tests/behaviour year support.rs)" "Ten simulated years of a store" \
        with "SEEDS=$(seeds 0 10)" test_crates kraftlog-backup --test behaviour year:: -- --nocapture
    $part backup-cost "$OBSERVER_CODE $(commands backup) $TEST_LEADER $(below $CLI_TESTS/backup cost.rs mod.rs staged_s3.rs)" \
        "The requests of an observer in stores of 500 and 50,000 backups" \
        test_crates kraftlog-cli --test behaviour backup::cost -- --include-ignored --nocapture
    $part effects "$REVERT_CODE $EFFECTS_TESTS" "200 random reverts have no effect that their plans lack" \
        with "SEEDS=$(seeds 0 200)" test_crates kraftlog-cli --test behaviour undo::effects
    $part effects-old-faults "$EFFECTS_TESTS" "200 random reverts find the faults of release 0.1.1" old_effects_are_found
    $part s3 "$COMMANDS_CODE $OBSERVER_CODE $TEST_LEADER $FIXTURES tests/s3-server $(below $CLI_TESTS/backup s3.rs mod.rs proxy.rs)" \
        "Backups in a real S3 server" backups_in_s3
    $part simulated-observers "$REPLICA_CODE replica/mistakes" "1,000 histories of an observer, and its planted mistakes" simulated_observers

    for number in 1 2 3 4 5; do
        $part "agreement-$number" "$COMMANDS_CODE $AGREEMENT_TESTS" "All commands agree about damage, in 2,000 of 10,000 rounds" \
            with "SEEDS=$(seeds $((number * 2000 - 2000)) $((number * 2000)))" optimized_test -p kraftlog-cli --test behaviour agreement::
    done
    $part agreement-short "$COMMANDS_CODE $AGREEMENT_TESTS" "All commands agree about damage, in 200 rounds with checks for overflows" \
        with "SEEDS=$(seeds 0 200)" test_crates kraftlog-cli --test behaviour agreement::
    $part agreement-old-faults "$AGREEMENT_TESTS" "200 rounds of the agreement find the faults of release 0.1.0" old_faults_are_found
    $part agreement-old-stores "$AGREEMENT_TESTS" "200 rounds of the agreement find the faults of release 0.1.1 with stores" \
        old_faults_with_stores_are_found

    # The fuzz targets include single files of other crates.
    local fuzzed
    fuzzed="$BACKUP_CODE $(below replica/src security wire) $(below cli/src base views commands/dump)"
    for number in 1 2; do
        $part "fuzz-$number" "$fuzzed fuzz $EXPLORATION tests/tests/across/differential_batch.rs" \
            "Half of the fuzz targets, for two minutes each" fuzz_half "$number"
    done

    # Only unsafe code can have the faults that the sanitizer finds. So these parts guard that code and its direct callers.
    $part asan-tests "$LOG_CODE io/tests $(below replica Cargo.toml src/security src/net) tests/clients .ci/sanitize" \
        "The tests of unsafe code under AddressSanitizer" .ci/sanitize
    $part asan-fuzz "$LOG_CODE replica/src/security fuzz" "All fuzz targets under AddressSanitizer" fuzz_with_sanitizer
}

parts_with_kafka() {
    local part=$1 version range letters page trips restores drills undoes observers
    trips="$LOADER_CODE $FORMAT_CODE $(commands dump) $(script_with_kafka tests/interop/run) $INTEROP_NODE"
    trips+=" engine/examples/leader.rs tests/src/image tests/fixtures/image-4.4.0"
    restores="$COMMANDS_CODE $(script_with_kafka tests/interop/restore)"
    drills="$COMMANDS_CODE $REVERT_CODE $(script_with_kafka tests/interop/drill) tests/interop/ledger tests/s3-server"
    undoes="$COMMANDS_CODE $REVERT_CODE $(script_with_kafka tests/interop/undo) tests/interop/ledger $INTEROP_NODE"
    observers="$COMMANDS_CODE $OBSERVER_CODE $(script_with_kafka tests/interop/observe) $INTEROP_NODE"

    $part live "$trips $drills $undoes $observers" "The main cases of the parts with Kafka, with debug assertions" main_live_cases

    for version in 4.4.0 4.3.2 4.2.2 4.1.2 4.0.2; do
        # The case log/judge reads the allowed differences from the manual.
        case $version in 4.4.* | 4.3.*) page=docs/differences.md ;; *) page= ;; esac
        $part "round-trips-$version" "$trips $page" "Kafka and kraftlog use each other's files" \
            with "JUDGE_SEEDS=$(seeds 1 51)" tests/interop/run "$version"
    done
    # With this part, the round trips need not guard the tools.
    $part tool-trips "$TOOLS_CODE $FORMAT_CODE $(commands check_start dump info) $(script_with_kafka tests/interop/run) $INTEROP_NODE tests/src/fit" \
        "The cases of the round trips that use a fit, check-start, or info" with 'INTEROP_ONLY=fit/* join/* diverge/*' tests/interop/run 4.4.0

    for version in 4.4.0 4.3.2 4.0.2 3.9.1 3.7.2; do
        $part "restore-$version" "$restores" "Every case of a restored quorum but the migrated one" \
            with 'INTEROP_ONLY=[!m]*' tests/interop/restore "$version"
    done
    $part migrated "$restores" "A cluster that Kafka has migrated from ZooKeeper is backed up, lost, and restored" \
        with INTEROP_ONLY=migrated tests/interop/restore 3.9.1
    for range in 1-7 8-14 15-20; do
        $part "drill-seeds-$range" "$drills" "Seeded restores with surveys lose no record" \
            with "DRILL_SEEDS=$(seeds "${range%-*}" "${range#*-}")" drill 'seed/*' 4.4.0
    done
    for range in 1-6 7-12; do
        $part "drill-slips-$range" "$drills" "After a slip, a command refuses, or its advice leads back" \
            with "DRILL_SEEDS=$(seeds "${range%-*}" "${range#*-}")" drill 'slip/*' 4.4.0
    done
    $part drill-many-topics "$drills" "Measures the end of the suspension of 5,000 topics" \
        drill many-topics 4.4.0
    for letters in a-m n-r s-z; do
        $part "drill-cases-$letters" "$drills" "The drills whose names begin with $letters" \
            drill "[$letters]*" 4.4.0
    done
    for version in 4.0.2 3.9.1 3.7.2; do
        $part "drill-$version" "$drills" "Three seeded drills with Kafka $version" \
            with "DRILL_SEEDS=$(seeds 1 3)" drill 'seed/*' "$version"
    done

    for version in 4.4.0 3.9.1; do
        $part "undo-$version" "$undoes" "History and revert on real clusters" \
            with UNDO_SEED=$((FIRST_SEED + 1)) tests/interop/undo "$version"
    done

    for version in 4.4.0 4.3.2 4.0.2 3.9.1; do
        $part "observe-$version" "$observers" "Every case of an observer but those of a newer Kafka" \
            with 'INTEROP_ONLY=[!n]*' tests/interop/observe "$version"
    done
    $part newer-kafka "$observers" "Backups continue behind a proxy that adds unknown records and tags" \
        with 'INTEROP_ONLY=newer/*' tests/interop/observe 4.4.0
    $part observe-ten-minutes "$observers" "Observers follow a quorum for ten minutes" \
        with OBSERVE_SECONDS=600 INTEROP_ONLY=quorum tests/interop/observe 4.4.0
    $part soak "$observers" "An observer runs for an hour beside a busy quorum" \
        with OBSERVE_SECONDS=3600 INTEROP_ONLY=long-run tests/interop/observe 4.4.0

    $part client-verdicts "$OBSERVER_CODE tests/clients $(script_with_kafka tests/clients/renew)" \
        "Renews Kafka's verdicts on client files" tests/clients/renew
    $part authorizer-verdicts "image/src/effects tests/authorizer $(script_with_kafka tests/authorizer/renew)" \
        "Renews the decisions of Kafka's authorizer" tests/authorizer/renew

    local starts
    starts="$FIXTURES tests/start tests/interop/pom.xml docs/repair.md"
    starts+=" $(below $CLI_TESTS check_start.rs check_start_table.rs damage_table.rs verify.rs support.rs)"
    $part start-verdicts "$COMMANDS_CODE $starts" "Renews Kafka's verdicts on starts and repairs" start_verdicts
    $part repair "$COMMANDS_CODE $OBSERVER_CODE $(script_with_kafka tests/interop/repair)" "Follows the advice of a refused repair" \
        tests/interop/repair 4.4.0
    $part rescued "$COMMANDS_CODE $AGREEMENT_TESTS $(below tests start/rescued start/Rescued.java interop/pom.xml)" \
        "Kafka starts on 30 results of repair and restore" with "SEEDS=$(seeds 0 90)" tests/start/rescued
}

parts_under_kafkas_raft() {
    local part=$1 run=tests/kafka-node/run code
    code="$(code_of --required tests/kafka-node) tests/kafka-node !tests/kafka-node/expected-failures.txt $(script_with_kafka $run)"

    $part raft-portable "$code" "150 seeds of Kafka's Raft simulation, with files in memory" \
        with "SEEDS=$(seeds 1 150)" LOGS_IN=/dev/shm $run simulation/portable
    $part raft-uring "$code" "The next 150 seeds, on io_uring" with "SEEDS=$(seeds 151 300)" LOGS_IN=/dev/shm $run simulation/uring
    $part raft-disk "$code" "Ten more seeds on the disk, on each back end" \
        with "SEEDS=$(seeds 301 310)" $run 'simulation/*'
    $part raft-power-cuts "$code" "100 seeds with a power cut at each restart; it finds a missing sync" \
        with "SEEDS=$(seeds 1 100)" $run 'power-cuts/*'
    $part raft-latency "$code" "Measures the commit latency of Kafka's Raft client on both logs" $run 'latency/*'
    # It only reads its result with `verify` and `shell`. The drills and the observers check these commands with Kafka.
    $part raft-live "$code $FORMAT_CODE" "Kafka's controllers run on the engine through 50 kills" $run live
}

parts_with_builds() {
    local part=$1 platform guards all_targets
    local products checks=".ci/platform .ci/preprocess-only"
    products="$MANIFESTS $(with_dependencies cli engine)"
    all_targets="$products benches !benches/compare $(below tests Cargo.toml src tests not-run kafka-node/Cargo.toml kafka-node/bridge)"

    $part instructions "$LOADER_CODE benches !benches/compare" "Decode, encode, and append stay within their instructions" instructions
    $part api "$(code_of engine replica backup) tests/released-api $(below .ci semver preprocess-only lib.sh)" \
        "The libraries keep the public API of the released commit" .ci/semver
    $part features "$PRODUCT_CODE" "Each crate compiles without features, and with each one alone" features

    for platform in macos freebsd musl-x86_64; do
        $part "platform-$platform" "$all_targets $checks" "It compiles for $platform, with tests and benches" .ci/platform "$platform" --tests
    done
    for platform in musl-aarch64 windows oldest-rust aarch64 static; do
        case $platform in
        oldest-rust) guards=$all_targets ;;
        aarch64) guards="$all_targets tests/fixtures" ;;
        static) guards="$PRODUCT_CODE $(script_with_kafka tests/interop/observe) $INTEROP_NODE" ;;
        *) guards=$PRODUCT_CODE ;;
        esac
        $part "platform-$platform" "$guards $checks" "The row $platform of docs/platforms.md" .ci/platform "$platform"
    done

    $part packages "$products README.md .ci/packages" "Installs the last commit from its packages and from git" .ci/packages
    $part alerts "deploy/alerts.yml $(below tests/interop release lib/release.sh alerts-test.yml alerts-two-observers-test.yml)" \
        "The alert rules, in promtool" with INTEROP_ONLY=alerts tests/interop/release 4.4.0

    local releases
    releases="$PRODUCT_CODE LICENSE release deploy $(script_with_kafka tests/interop/release)"
    $part release-x86_64 "$releases" "Makes and uses the archive, the Debian package, and the image" release x86_64 archive package container
    $part release-aarch64 "$releases" "Makes the release for ARM, and uses the archive under qemu" release aarch64 aarch64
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

simulated_observers() {
    SEEDS=$(seeds 0 1000) test_crates kraftlog-replica --lib histories
    replica/mistakes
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
    need_commits "$1"
    mkdir -p "$old/source"
    git archive "$1" | tar -xC "$old/source"
    cargo build --manifest-path "$old/source/Cargo.toml" --target-dir "$old" -p kraftlog-cli

    SEEDS=0..200 KRAFTLOG_BIN=$old/debug/kraftlog test_crates kraftlog-cli --test behaviour "$3" >"$old/found" || true
    for rule in "${@:4}"; do
        grep -FxA2 "violated $rule" "$old/found" || failed "not found: $rule"
    done
}

fuzz() { # [TARGET]...
    need_cargo_tool cargo-fuzz 0.13.2
    SEED=0 fuzz/smoke "$@"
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

drill() { # CASES VERSION
    # Without the S3 server, the case `store` says "not run".
    try_weed || true
    DRILL_SEEDS=${DRILL_SEEDS:-$((FIRST_SEED + 1))} INTEROP_ONLY=$1 tests/interop/drill "$2"
}

main_live_cases() {
    use_debug_programs
    INTEROP_ONLY='format/* boot/[!q]* join/* loader/* diverge/kafka-truncates' tests/interop/run 4.4.0
    # The case `store` is a seeded drill with another source.
    if try_weed; then drill store 4.4.0; else drill 'seed/*' 4.4.0; fi
    INTEROP_ONLY=quorum tests/interop/observe 4.4.0
    UNDO_SEED=$((FIRST_SEED + 1)) INTEROP_ONLY=changes tests/interop/undo 4.4.0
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
