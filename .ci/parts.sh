# shellcheck shell=bash
# shellcheck disable=SC2154 # `.ci/long` sets first_seed.
# The parts of `.ci/long`, as `part NAME MINUTES DESCRIPTION COMMAND...`. Each runs in a shell of its own, and ends at its first failure.
# The minutes are for two cores, and include the builds. Parts that share a build need less together.

for_chosen_parts() { # CALL: it gets the arguments of each part
    local call=$1 group
    for group in random kafka machine release on-request; do "${group/-/_}_parts"; done
}

part() { if is_chosen "$1"; then "$call" "$@"; fi; }

random_parts() {
    part crash 8 "Power cuts in pairs of operations; injected mistakes" crashes
    part crash-short 6 "Every case of engine/tests/crash.rs; 20,000 faults after a kill, and 20,000 power cuts" every_crash_case
    part quorums 26 "11,500 histories of three and five nodes, with lasting faults and lost disks" quorums
    part model 4 "200 sequences of operations, and 400 histories of a leader's appends, agree with their models" models
    part careless 10 "A caller makes any calls in any order, and another program changes the files of an open log" careless
    part kills 10 "1,000 kills in each way to append, and 300 of a writer whose records contain batches" \
        with KRAFTLOG_KILLS=1000 KRAFTLOG_NESTED_KILLS=300 test_crate kraftlog-tests --test process_death
    part cluster-faults 5 "porcupine finds the example cluster linearizable under faults, and finds a planted stale read" \
        with_seeds 0.. tests/cluster/run faults
    part raft-libraries 12 "openraft and raft-rs run on the log, also through 50 kills; Kafka reads their segments" \
        with_seeds 0.. tests/raft-libraries
    part fuzz 15 "All fuzz targets" fuzz
    part repair-crashes 8 "Power cuts in repairs and their undo; every changed bit" crashes_in_repairs
    part fit 5 "50,000 histories of the model of replication; 150 series of restores" fits
    part agreement 30 "All commands agree about damage, in 500 rounds" \
        with_seeds 0..500 nextest --cargo-profile crash -p kraftlog-cli --test behaviour agreement::
    part backups 3 "Backups of 100 generated histories, and two simulated years of a store" backups
    part simulated-observers 1 "300 histories of an observer" with_seeds 0..300 test_crate kraftlog-replica --lib histories
    part effects 1 "70 random reverts have no effect that their plans lack" \
        with_seeds 0..70 test_crate kraftlog-cli --test behaviour undo::effects
}

kafka_parts() {
    part round-trips 14 "Kafka 4.4.0 and 4.0.2 use the files of kraftlog, also after power cuts, and kraftlog uses theirs" round_trips
    part raft-simulation 32 "Kafka's Raft simulation on each back end: 30 seeds in memory, and three on the disk" raft_simulation
    part raft-power-cuts 10 "50 seeds with a power cut at each restart; it finds a missing sync" \
        with_seeds 1..51 tests/kafka-node/run 'power-cuts/*'
    part raft-live 12 "Kafka's controllers run on the engine through 50 kills" tests/kafka-node/run live
    part voter 19 "The example voter takes each role among Kafka's controllers, and they lose no topic in 50 kills" voter

    part repair 2 "Follows the advice of a refused repair" interop repair '*' 4.4.0
    part restore 17 "Restored quorums of Kafka 4.4.0 and 3.7.2" interop restore '[!m]*' 4.4.0 3.7.2
    part migrated 2 "A cluster that Kafka has migrated from ZooKeeper is backed up, lost, and restored" \
        with KAFKA= interop restore migrated 3.9.1
    part drill-seeds 18 "Seeded restores with surveys lose no record; after each of six slips, a command refuses or leads back" seeded_drills
    part drill-cases 20 "The drills that have a name" named_drills
    part twins 7 "Rescued topics equal their twins: two seeds with Kafka 4.4.0 and with 3.9.1" with_seeds 1..3 interop twin '*' 4.4.0 3.9.1
    part frozen 5 "Kafka judges what the commands say about 200 frozen states of a busy cluster" interop frozen '*' 4.4.0
    part rescued 12 "Kafka starts on 30 results of repair and restore" with_seeds 0..90 operators/tests/start/rescued

    part s3 2 "Backups in a real S3 server; the requests of an observer in stores of 500 and 50,000 backups" backups_in_s3
    part newer-kafka 8 "Backups continue behind a proxy that adds unknown records and tags" \
        with KAFKA= OBSERVE_SECONDS= interop observe 'newer/*' 4.4.0
    part undo 16 "History and revert on clusters of Kafka 4.4.0 and 3.9.1" interop undo '*' 4.4.0 3.9.1
    part observe 10 "Observers follow Kafka 4.4.0 and 3.9.1" with OBSERVE_SECONDS= interop observe '[!ln]*' 4.4.0 3.9.1
    part observe-long 10 "An observer runs beside a busy quorum" with KAFKA= "OBSERVE_SECONDS=${OBSERVE_SECONDS:-600}" interop observe long-run 4.4.0
    part client-verdicts 4 "Renews Kafka's verdicts on client files" with_checked_programs operators/tests/clients/renew
}

machine_parts() {
    part without-uring 30 "The tests of the engine and the tools with each kind of obstacle to io_uring" with_seeds 0.. tests/without-uring
    part slow-disk 2 "A timer ticks beside a log whose disk takes 200 ms for each call" tests/slow-disk
    part cluster-ports 5 "With 1,000 local ports, the example cluster makes 20,000 commits without an election" tests/cluster/run ports
    part instructions 15 "Decode, encode, append, and a leader's commit stay within their instructions" instructions
    part full-load 20 "Under ten minutes of full load, three voters keep their leader, and memory, disk, and lag become level" \
        cargo run --locked --release -p kraftlog-benches --bin soak -- 600
    part load-memory 1 "Eight loads on 16 threads leave little more memory than on one" \
        test_crate kraftlog-core --test behaviour --no-capture --run-ignored=only loader::memory::
}

release_parts() {
    part released 6 "The documented programs of the released commit build and run" tests/released/check
    part features 6 "Each crate compiles without features, and with each one alone" features
    part packages 16 "Installs the last commit from its packages and from git" .ci/packages
    part alerts 1 "The alert rules, in promtool" with INTEROP_ONLY=alerts operators/tests/interop/release 4.4.0
    part release-x86_64 60 "Makes and uses the archive, the Debian package, and the image" release x86_64 archive package container
    part platform-oldest-rust 15 "It compiles with the oldest Rust" .ci/platform oldest-rust
    part platform-macos 3 "It compiles for macOS, with tests and benches" .ci/platform macos --tests
    part platform-windows 2 "A build for Windows ends with one clear error" .ci/platform windows
}

on_request_parts() {
    part asan-fuzz 84 "All fuzz targets under AddressSanitizer" fuzz_with_sanitizer
    part asan-tests 99 "The tests of unsafe code under AddressSanitizer" .ci/sanitize

    part mistakes-log 22 "The crash exploration finds each planted mistake" tests/mistakes/run tests/mistakes/[!q]*.patch
    part mistakes-quorum 20 "The histories of a quorum find each planted mistake" with_seeds 0.. tests/mistakes/run tests/mistakes/q*.patch
    part mistakes-caller 25 "The careless caller finds each planted mistake" tests/mistakes/run tests/mistakes/careless/*.patch
    part mistakes-observer 47 "The histories of an observer find each planted mistake" tests/mistakes/run tests/mistakes/observer/*.patch

    part platform-others 20 "It compiles for FreeBSD and for musl" other_platforms
    part platform-aarch64 49 "Tests pass on ARM, under qemu" .ci/platform aarch64
    part platform-static 19 "The static program runs, and finds hosts by name" .ci/platform static
    part release-aarch64 68 "Makes the release for ARM, and uses the archive under qemu" release aarch64 aarch64

    part config-verdicts 5 "Renews Kafka's verdicts on settings and on changes of dynamic configs, and those of its authorizer" config_verdicts
    part start-verdicts 17 "Renews Kafka's verdicts on starts and repairs" start_verdicts
}

# `with_seeds RANGE COMMAND...` moves a range such as 1..4 or 1.. to the seeds of this run, and gives it to the command as SEEDS.
with_seeds() {
    local first=${1%..*} end=${1#*..}
    SEEDS=$((first_seed + first))..${end:+$((first_seed + end))} "${@:2}"
}

with() { # NAME=VALUE... COMMAND...: as `env`, but also for functions
    while [[ $1 == *=* ]]; do export "${1?}" && shift; done
    "$@"
}

engine_test() { with_seeds "0..$1" test_crate kraftlog-core --test behaviour "${@:2}"; } # COUNT-OF-SEEDS FILTER...

optimized_test() { nextest --cargo-profile crash -p kraftlog-core -p kraftlog-tests "$@"; }

# With a test among its targets, the build has the features of `optimized_test`.
build_optimized_programs() { cargo build --locked --profile crash -p kraftlog-core -p kraftlog-tests --bins --test crash; }

crash() { # ARGUMENT...
    build_optimized_programs
    "$TARGET_DIR/crash/crash" "$@"
}

crashes() {
    crash --seconds 60 --seed $((first_seed + 1))
    crash --mistakes
}

every_crash_case() {
    KRAFTLOG_CRASHES=all optimized_test --test crash
    with_seeds 0..500 optimized_test --test crash survival --no-capture
}

quorums() {
    crash --quorums 5000 --seed $((first_seed + 1))
    engine_test 500 member::lost_disks
}

models() {
    engine_test 200 model::
    engine_test 400 appends::histories
}

careless() {
    engine_test 1000 a_careless_caller
    engine_test 100 a_careless_task task::ends::
    engine_test 300 careless_neighbour::
}

crashes_in_repairs() {
    crash --repair
    KRAFTLOG_BITS=all optimized_test --lib bit_tests
}

fits() {
    with_seeds 0..50000 optimized_test --lib fit::model
    with_seeds 0..150 test_crate kraftlog-cli --test behaviour fit::series
}

backups() {
    with_seeds 0..100 test_crate kraftlog-backup --test behaviour a_line_has
    with_seeds 0..2 test_crate kraftlog-backup --test behaviour year:: --no-capture
}

backups_in_s3() {
    test_crate kraftlog-cli --test behaviour backup::cost --no-capture --run-ignored=all
    try_weed || { echo "not run: backups in S3 (SeaweedFS is missing; install it or micromamba)" && return; }
    test_crate kraftlog-cli --test behaviour -- --ignored backup::s3
}

fuzz() {
    need_cargo_tool cargo-fuzz 0.13.2
    SECONDS_EACH=${SECONDS_EACH:-10} with_seeds 1.. fuzz/smoke
}

fuzz_with_sanitizer() {
    share_openssl
    # The sanitizer keeps freed memory for some time.
    CARGO_TARGET_DIR=$TARGET_DIR/sanitize-fuzz SANITIZER=address RSS_MB=2048 fuzz
}

with_checked_programs() { # COMMAND...: gives it optimized programs with debug assertions and checks for overflows
    # These are the builds of the parts `agreement` and `crash`.
    [ -n "${KRAFTLOG_BIN:-}" ] || cargo test --locked --profile crash -p kraftlog-cli --test behaviour --no-run
    [ -n "${INTEROP_NODE_BIN:-}" ] || build_optimized_programs

    KRAFTLOG_BIN=${KRAFTLOG_BIN:-$TARGET_DIR/crash/kraftlog} INTEROP_NODE_BIN=${INTEROP_NODE_BIN:-$TARGET_DIR/crash/interop-node} "$@"
}

interop() { # SCRIPT CASES VERSION...
    local version script=operators/tests/interop/$1
    [ -f "$script" ] || script=tests/interop/$1

    for version in ${KAFKA:-${*:3}}; do
        echo "$script with Kafka $version"
        INTEROP_ONLY=$2 SEEDS=${SEEDS:-$((first_seed + 1))..} with_checked_programs "$script" "$version"
    done
}

round_trips() {
    interop run '*' 4.4.0 4.0.2
    with_seeds 51..101 interop run log/power-cuts 4.4.0
}

voter() {
    [ -n "${VOTER_BIN:-}" ] || cargo build --locked --profile crash -p kraftlog-voter
    VOTER_BIN=${VOTER_BIN:-$TARGET_DIR/crash/kraftlog-voter} KAFKA='' interop voter 'live/*' 4.4.0
}

seeded_drills() {
    # The named drills have the first seed.
    with_seeds 2..4 interop drill 'seed/*' 4.4.0
    interop drill 'seed/*' 3.7.2
    with_seeds 1..7 interop drill 'slip/*' 4.4.0
}

named_drills() {
    # Without the S3 server, the case `store` says "not run".
    try_weed || true
    interop drill '*' 4.4.0
}

raft_simulation() {
    LOGS_IN=/dev/shm with_seeds 1..31 tests/kafka-node/run simulation/portable
    LOGS_IN=/dev/shm with_seeds 31..61 tests/kafka-node/run simulation/uring
    with_seeds 61..64 tests/kafka-node/run 'simulation/*'
}

other_platforms() {
    may_skip .ci/platform freebsd --tests
    may_skip .ci/platform musl-x86_64 --tests
    may_skip .ci/platform musl-aarch64
}

config_verdicts() {
    tests/authorizer/renew
    operators/tests/config-rules/renew
    test_crate kraftlog-cli --test behaviour -- check_start_settings:: broker_configs::
}

start_verdicts() {
    may_skip operators/tests/start/renew --all
    test_crate kraftlog-cli --tests -- check_start damage_table verify::
}

instructions() {
    need_program valgrind valgrind
    cargo run --locked --release -p kraftlog-benches --bin instructions -- --may-skip
}

features() {
    local choice
    share_openssl
    for choice in kraftlog-codecs/{,gzip,snappy,lz4,zstd,serde} kraftlog-io/{,uring,testing,sim} kraftlog/{,uring,sim,metrics,serde} \
        $(each_feature kraftlog-core engine) kraftlog-tools/ kraftlog-backup/ kraftlog-cli/; do
        CARGO_INCREMENTAL=0 cargo check --locked --target-dir "$TARGET_DIR/features" -p "${choice%/*}" --no-default-features --features "${choice#*/}"
    done
}

each_feature() { # PACKAGE FOLDER: prints `PACKAGE/`, and `PACKAGE/FEATURE` for each feature
    echo "$1/"
    sed -nE "/^\[features\]/,/^\[/s#^([a-z0-9_-]+) = .*#$1/\1#p" "$2/Cargo.toml"
}

release() { # ARCHITECTURE CASE...
    # `operators/release/make` replaces the files of its last run, and those in target/dist may be a real release.
    export CARGO_TARGET_DIR=$TARGET_DIR/release-$1
    operators/release/make "$1"
    INTEROP_ONLY="${*:2}" operators/tests/interop/release 4.4.0
}
