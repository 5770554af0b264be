# shellcheck shell=bash disable=SC2034,SC2154 # Variables are shared with the other files of ../run.
# Sourced by ../run: builds the Java classes and the bridge.

target=${CARGO_TARGET_DIR:-target}
[[ $target == /* ]] || target=$root/$target

# Replaces the release build of tests/interop. With these options, cargo uses what `cargo test --workspace` has built.
build_kraftlog() {
    (cd "$root" && cargo build --locked --quiet --workspace --exclude kraftlog-run --bin kraftlog --example kraftlog_bridge) || return 1
    kraftlog=$target/debug/kraftlog
    bridge=$target/debug/examples
}

build_bridge_with_profile() { # PROFILE: sets bridge, which the caller has made local
    (cd "$root" && cargo build --locked --quiet --profile "$1" -p kraftlog-kafka-node --examples) ||
        { why="cargo cannot build the bridge"; return 1; }
    bridge=$target/$1/examples
}

build_adapter() { # sets test_jars, and classes to a folder with one folder for each one in ../java
    test_jars=$here/target/jars/tests-$version-$(checksum "$adapter/pom.xml")
    [ -d "$test_jars" ] || fetch_jars "$test_jars" "$adapter/pom.xml" || exit 1

    classes=$here/target/kafka-node/$version-$(checksum "$adapter"/{pom.xml,java/*/*.java,java/tests/META-INF/*/*})
    [ -d "$classes" ] || compile_adapter || exit 1
}

compile_adapter() {
    local new=$classes.$$ part
    for part in adapter controller tests tools; do
        mkdir -p "$new/$part"
        javac -J-XX:TieredStopAtLevel=1 -Xlint -Werror -proc:none -cp "$new/adapter:$classpath:$test_jars/*" -d "$new/$part" \
            "$adapter/java/$part"/*.java >&2 || { rm -rf "$new"; return 1; }
    done

    cp -r "$adapter/java/tests/META-INF" "$new/tests"
    publish "$new" "$classes"
}

checksum() { cat "$@" | cksum | tr -d ' '; } # FILE...
