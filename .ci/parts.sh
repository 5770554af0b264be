# shellcheck shell=bash
# shellcheck disable=SC2154 # `.ci/long` sets first_seed.
# The parts of `.ci/long`. Each one runs in a shell of its own, and ends at its first failure.
#
# A part is in one or two sets:
#   evening   one part for each kind of check, with the oldest and the newest Kafka
#   changed   sanitizers, planted mistakes, and platforms; each one only if its subject in subjects.sh has changed
#   more      what `--for` repeats with new seeds: the random parts, the releases of Kafka in between, the long runs, and the checks of `changed`
#   rare      checks that only a change in their area makes necessary
#
# The minutes were measured on two cores, with builds, and with up to five parts at a time. So a part that mostly builds needs less on a
# free machine. Those of `features` and `packages` are from a faster processor than the others. Those of `fuzz`, `twins-VERSION`,
# and `without-uring-errors` are scaled from the parts that run the same scripts.

# `with_seeds RANGE COMMAND...` moves a range such as 1..4 or 1.. to the seeds of this run, and gives it to the command as SEEDS.
with_seeds() {
    local first=${1%..*} end=${1#*..}
    SEEDS=$((first_seed + first))..${end:+$((first_seed + end))} "${@:2}"
}

parts() { # CALL: runs `CALL AREA NAME SETS MINUTES DESCRIPTION COMMAND...` for each part
    local call=$1 area
    for area in "${AREAS[@]}"; do "${area}_parts"; done
}

part() { "$call" "$area" "$@"; } # NAME SETS MINUTES DESCRIPTION COMMAND...

# Two parts with the same resource never run at the same time, and `machine` excludes all other parts.
#
# The rest needs no entry. The scripts with Kafka reserve their ports, and make new work directories. Cargo locks a build directory,
# and the parts that share one build each program with the same features. So none replaces a program that another one runs.
resource_of() { # NAME
    case $1 in
    # `load-memory` measures threads that run at the same time. `rescued` has a fixed port, and builds the program with other
    # features. The verdicts write files of the repository, which other parts read.
    load-memory | rescued | *-verdicts) echo machine ;;
    mistakes-*) echo patched-tree ;;
    s3 | drill-cases) echo install-of-seaweedfs ;;
    platform-* | release-*) echo toolchains ;;
    *fuzz*) echo fuzzers ;;
    *) echo "$1" ;;
    esac
}

engine_parts() {
    part crash evening,more 6 "Power cuts in pairs of operations; injected mistakes" crashes
    part crash-short evening 6 "Every case of engine/tests/crash.rs" with KRAFTLOG_CRASHES=all optimized_test --test crash
    part survival evening,more 5 "20,000 faults after a kill lose no record, and 20,000 power cuts need no repair" \
        with_seeds 0..500 optimized_test --test crash survival --no-capture
    part quorums evening,more 22 "5,000 histories of three and five nodes, 3,000 with lasting faults, 2,000 with a node that is behind" crash --quorums 5000 --seed $((first_seed + 1))
    part lost-disks evening,more 4 "1,500 histories in which voters lose their disks" engine_test 500 member::lost_disks
    part appends evening,more 3 "400 histories of valid and refused appends of a leader agree with a model" \
        engine_test 400 appends::histories
    part model evening,more 1 "200 sequences of random operations agree with a plain list" engine_test 200 model::
    part careless-caller evening,more 6 "1,000 histories of a caller that makes any calls in any order" engine_test 1000 a_careless_caller
    part careless-task evening,more 3 "100 such histories on the executor of the log, and 100 ends of it" \
        engine_test 100 a_careless_task task::ends::
    part careless-neighbour evening,more 1 "300 times, another program removes, replaces, moves, or truncates a file of an open log" \
        engine_test 300 careless_neighbour::
    part kills evening,more 9 "1,000 kills in each way to append" with KRAFTLOG_KILLS=1000 test_crate kraftlog-tests --test process_death
    part nested-kills evening,more 1 "300 kills of a writer whose records of 1 MB contain batches" \
        with KRAFTLOG_NESTED_KILLS=300 test_crate kraftlog-tests --test process_death contain_batches --no-capture
    part cluster-faults evening,more 5 "porcupine finds the example cluster linearizable under faults, and finds a planted stale read" \
        with_seeds 0.. tests/cluster/run faults
    part cluster-ports evening 5 "With 1,000 local ports, the example cluster makes 20,000 commits without an election" tests/cluster/run ports
    part raft-libraries evening,more 12 "openraft and raft-rs run on the log, also through 50 kills; Kafka reads their segments" \
        with_seeds 0.. tests/raft-libraries
    part slow-disk rare 2 "A timer ticks beside a log whose disk takes 200 ms for each call" tests/slow-disk
    part without-uring evening 20 "The tests of the engine and the tools with each kind of obstacle to io_uring" \
        with_seeds 0.. tests/without-uring eperm kill silent memlock
    part without-uring-errors more 10 "The same tests when io_uring is refused with two other error codes" \
        with_seeds 0.. tests/without-uring enosys enomem

    part mistakes-log changed,more 22 "The crash exploration finds each planted mistake" tests/mistakes/run tests/mistakes/[!q]*.patch
    part mistakes-quorum changed,more 20 "The histories of a quorum find each planted mistake" \
        with_seeds 0.. tests/mistakes/run tests/mistakes/q*.patch
    part mistakes-caller changed,more 25 "The careless caller finds each planted mistake" tests/mistakes/run tests/mistakes/careless/*.patch
    part asan-fuzz changed 84 "All fuzz targets under AddressSanitizer, for ten seconds each" with SECONDS_EACH=10 fuzz_with_sanitizer
    part asan-fuzz-long more 25 "All fuzz targets under AddressSanitizer, for 30 seconds each" fuzz_with_sanitizer
    part asan-tests changed,more 99 "The tests of unsafe code under AddressSanitizer" .ci/sanitize
    part fuzz evening 15 "All fuzz targets, for ten seconds each" with SECONDS_EACH=10 fuzz
    part fuzz-1 more 18 "Half of the fuzz targets, for two minutes each" fuzz_half 1
    part fuzz-2 more 14 "Half of the fuzz targets, for two minutes each" fuzz_half 2

    part round-trips evening,more 13 "Kafka 4.4.0 and 4.0.2 use the files of kraftlog, and kraftlog uses theirs" interop run '*' 4.4.0 4.0.2
    part kafka-power-cuts evening,more 1 "Kafka 4.4.0 opens 200 other directories from simulated power cuts" \
        with_seeds 51..101 interop run log/power-cuts 4.4.0
    part round-trips-4.3.2 more 6 "The round trips with Kafka 4.3.2" interop run '*' 4.3.2
    part round-trips-4.2.2 more 5 "The round trips with Kafka 4.2.2" interop run '*' 4.2.2
    part round-trips-4.1.2 more 4 "The round trips with Kafka 4.1.2" interop run '*' 4.1.2
    part raft-simulation evening,more 32 "Kafka's Raft simulation on each back end: 30 seeds in memory, and three on the disk" \
        raft_simulation
    part raft-power-cuts evening,more 10 "50 seeds with a power cut at each restart; it finds a missing sync" \
        with_seeds 1..51 tests/kafka-node/run 'power-cuts/*'
    part raft-live evening 12 "Kafka's controllers run on the engine through 50 kills" tests/kafka-node/run live
    part voter-roles evening 11 "The example voter takes each role among Kafka's controllers; Kafka runs on a quorum that we upgraded" voter 'live/[!k]*'
    part voter-kills evening,more 8 "A quorum of the example voter and Kafka's controllers loses no topic in 50 kills" voter live/kills

    part instructions evening 15 "Decode, encode, append, and a leader's commit stay within their instructions" instructions
    part full-load evening 20 "Under ten minutes of full load, three voters keep their leader, and memory, disk, and lag become level" \
        cargo run --locked --release -p kraftlog-benches --bin growth -- soak 600
    part load-memory evening 1 "Eight loads on 16 threads leave little more memory than on one" \
        test_crate kraftlog-core --test behaviour --no-capture --run-ignored=only loader::memory::
}

rescue_parts() {
    part repair-crashes evening 8 "Power cuts in repairs and their undo; every changed bit" crashes_in_repairs
    part fit evening,more 2 "50,000 histories of the model of replication" with_seeds 0..50000 optimized_test --lib fit::model
    part restore-series evening,more 3 "150 series of restores shorten no retention without a warning" \
        with_seeds 0..150 test_crate kraftlog-cli --test behaviour fit::series
    part agreement evening,more 30 "All commands agree about damage, in 500 rounds" \
        with_seeds 0..500 nextest --cargo-profile crash -p kraftlog-cli --test behaviour agreement::

    part tool-trips rare 2 "The cases of the round trips that use a fit, check-start, or info" interop run 'fit/* join/* diverge/*' 4.4.0
    part repair evening 2 "Follows the advice of a refused repair" interop repair '*' 4.4.0
    part restore evening 17 "Restored quorums of Kafka 4.4.0 and 3.7.2" interop restore '[!m]*' 4.4.0 3.7.2
    part restore-4.3.2 more 9 "Restored quorums of Kafka 4.3.2" interop restore '[!m]*' 4.3.2
    part restore-4.0.2 more 7 "Restored quorums of Kafka 4.0.2" interop restore '[!m]*' 4.0.2
    part restore-3.9.1 more 6 "Restored quorums of Kafka 3.9.1" interop restore '[!m]*' 3.9.1
    part migrated evening 2 "A cluster that Kafka has migrated from ZooKeeper is backed up, lost, and restored" \
        interop restore migrated 3.9.1
    part drill-seeds evening,more 11 "Seeded restores with surveys lose no record: two with Kafka 4.4.0, one with 3.7.2" seeded_drills
    part drill-slips evening,more 7 "After each of the six slips, a command refuses, or its advice leads back" \
        with_seeds 1..7 interop drill 'slip/*' 4.4.0
    part drill-cases evening 20 "The drills that have a name" named_drills
    part drill-4.0.2 more 4 "Three seeded drills with Kafka 4.0.2" with_seeds 1..4 interop drill 'seed/*' 4.0.2
    part drill-3.9.1 more 3 "Three seeded drills with Kafka 3.9.1" with_seeds 1..4 interop drill 'seed/*' 3.9.1
    part twins evening,more 7 "Rescued topics equal their twins: two seeds with Kafka 4.4.0 and with 3.9.1" \
        with_seeds 1..3 interop twin '*' 4.4.0 3.9.1
    part twins-4.4.0 more 19 "Ten more seeds of the twins with Kafka 4.4.0" with_seeds 3..13 interop twin '*' 4.4.0
    part twins-3.9.1 more 19 "Ten more seeds of the twins with Kafka 3.9.1" with_seeds 3..13 interop twin '*' 3.9.1
    part frozen evening,more 5 "Kafka judges what the commands say about 200 frozen states of a busy cluster" interop frozen '*' 4.4.0

    part rescued evening,more 12 "Kafka starts on 30 results of repair and restore" with_seeds 0..90 operators/tests/start/rescued
    part config-verdicts evening 4 "Renews Kafka's verdicts on settings and on changes of dynamic configs" config_verdicts
    part start-verdicts rare 17 "Renews Kafka's verdicts on starts and repairs" start_verdicts
}

backup_parts() {
    part backups evening,more 2 "Backups of 100 generated histories" with_seeds 0..100 test_crate kraftlog-backup --test behaviour a_line_has
    part backup-years evening,more 1 "Two simulated years of a store" \
        with_seeds 0..2 test_crate kraftlog-backup --test behaviour year:: --no-capture
    part backup-cost evening 1 "The requests of an observer in stores of 500 and 50,000 backups" \
        test_crate kraftlog-cli --test behaviour backup::cost --no-capture --run-ignored=all
    part s3 evening 1 "Backups in a real S3 server" backups_in_s3
    part newer-kafka evening 8 "Backups continue behind a proxy that adds unknown records and tags" interop observe 'newer/*' 4.4.0
}

observer_parts() {
    part simulated-observers evening,more 1 "300 histories of an observer" with_seeds 0..300 test_crate kraftlog-replica --lib histories
    part mistakes-observer changed,more 47 "The histories of an observer find each planted mistake" \
        tests/mistakes/run tests/mistakes/observer/*.patch
    part effects evening,more 1 "70 random reverts have no effect that their plans lack" \
        with_seeds 0..70 test_crate kraftlog-cli --test behaviour undo::effects

    part undo evening,more 16 "History and revert on clusters of Kafka 4.4.0 and 3.9.1" interop undo '*' 4.4.0 3.9.1
    part observe-cases evening 10 "Observers follow Kafka 4.4.0 and 3.9.1, in all cases but those of soak and newer-kafka" \
        interop observe '[!ln]*' 4.4.0 3.9.1
    part observe-4.3.2 more 3 "Observers follow Kafka 4.3.2" interop observe '*' 4.3.2
    part observe-4.0.2 more 2 "Observers follow Kafka 4.0.2" interop observe '*' 4.0.2
    part soak evening 10 "An observer runs for ten minutes beside a busy quorum" with OBSERVE_SECONDS=600 interop observe long-run 4.4.0
    part soak-hour more 61 "An observer runs for an hour, and its disk space must stop growing" \
        with OBSERVE_SECONDS=3600 interop observe long-run 4.4.0

    part client-verdicts evening 4 "Renews Kafka's verdicts on client files" with_checked_programs operators/tests/clients/renew
    part authorizer-verdicts evening 1 "Renews the decisions of Kafka's authorizer" tests/authorizer/renew
}

release_parts() {
    part released evening 6 "The documented programs of the released commit build and run" tests/released/check
    part features evening 6 "Each crate compiles without features, and with each one alone" features
    part platform-macos changed,more 3 "It compiles for macos, with tests and benches" .ci/platform macos --tests
    part platform-freebsd changed,more 8 "It compiles for freebsd, with tests and benches" .ci/platform freebsd --tests
    part platform-musl-x86_64 changed,more 11 "It compiles for musl-x86_64, with tests and benches" .ci/platform musl-x86_64 --tests
    part platform-musl-aarch64 changed,more 1 "It compiles for musl-aarch64" .ci/platform musl-aarch64
    part platform-windows changed,more 2 "A build for Windows ends with one clear error" .ci/platform windows
    part platform-oldest-rust changed,more 15 "It compiles with the oldest Rust" .ci/platform oldest-rust
    part platform-aarch64 changed,more 49 "Tests pass on ARM, under qemu" .ci/platform aarch64
    part platform-static rare 19 "The static program runs, and finds hosts by name" .ci/platform static

    part packages evening 16 "Installs the last commit from its packages and from git" .ci/packages
    part alerts evening 1 "The alert rules, in promtool" with INTEROP_ONLY=alerts operators/tests/interop/release 4.4.0
    part release-x86_64 evening 112 "Makes and uses the archive, the Debian package, and the image" release x86_64 archive package container
    part release-aarch64 rare 68 "Makes the release for ARM, and uses the archive under qemu" release aarch64 aarch64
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

crashes_in_repairs() {
    crash --repair
    KRAFTLOG_BITS=all optimized_test --lib bit_tests
}

backups_in_s3() {
    try_weed || not_run "backups in S3 (SeaweedFS is missing; install it or micromamba)"
    test_crate kraftlog-cli --test behaviour -- --ignored backup::s3
}

fuzz() { # [TARGET]...
    need_cargo_tool cargo-fuzz 0.13.2
    with_seeds 1.. fuzz/smoke "$@"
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
    [ -n "${INTEROP_NODE_BIN:-}" ] || build_optimized_programs

    KRAFTLOG_BIN=${KRAFTLOG_BIN:-$TARGET_DIR/crash/kraftlog} INTEROP_NODE_BIN=${INTEROP_NODE_BIN:-$TARGET_DIR/crash/interop-node} "$@"
}

interop() { # SCRIPT CASES VERSION...
    local version script=operators/tests/interop/$1
    [ -f "$script" ] || script=tests/interop/$1

    for version in "${@:3}"; do
        echo "$script with Kafka $version"
        INTEROP_ONLY=$2 SEEDS=${SEEDS:-$((first_seed + 1))..} with_checked_programs "$script" "$version"
    done
}

voter() { # CASES
    [ -n "${VOTER_BIN:-}" ] || cargo build --locked --profile crash -p kraftlog-voter
    VOTER_BIN=${VOTER_BIN:-$TARGET_DIR/crash/kraftlog-voter} interop voter "$1" 4.4.0
}

seeded_drills() {
    # The named drills have the first seed.
    with_seeds 2..4 interop drill 'seed/*' 4.4.0
    interop drill 'seed/*' 3.7.2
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

config_verdicts() {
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
