# shellcheck shell=bash
# Maps a file to the areas of `.ci/long` that are closest to it. For example, a restore also runs the log, but a fault
# of the log shows first in the area `engine`.

AREAS=(engine rescue backup observer release)

areas_of() { # FILE: the first pattern that matches decides
    case $1 in
    # The parts `round-trips` and `packages` read these pages.
    docs/differences.md) echo engine ;;
    README.md | docs/embedding.md) echo release ;;
    *.md | docs/* | .git*) ;;

    operators/*) areas_in_operators "${1#operators/}" ;;
    LICENSE | tests/released/*) echo release ;;
    codecs/* | image/*) echo engine rescue observer ;;
    cli/*/observe/* | cli/*/revert* | cli/*/history* | cli/*/undo/* | tests/authorizer/* | tests/mistakes/observer/*) echo observer ;;
    cli/*/backup*) echo backup ;;
    cli/*/restore* | cli/*/repair* | cli/*/check_start* | cli/*/fit/* | cli/*/agreement/*) echo rescue ;;
    tests/src/fit/* | tests/src/crash/repair/* | tests/interop/*restore*) echo rescue ;;
    io/* | engine/* | benches/* | fuzz/* | cli/*/dump* | cli/*/format*) echo engine ;;
    tests/raft-libraries | tests/cluster/* | tests/kafka-node/* | tests/mistakes/* | tests/src/crash/* | tests/src/support/* | tests/interop/*voter*) echo engine ;;
    cli/*) echo rescue backup observer ;;
    *) echo "${AREAS[@]}" ;;
    esac
}

areas_in_operators() { # FILE, from that folder
    case $1 in
    release/* | deploy/* | tests/interop/*release* | tests/interop/alerts*) echo release ;;
    # The sanitizer and the fuzzers are in `engine`, and the static program is in `release`.
    replica/src/security/* | replica/src/wire/* | replica/src/fuzzing.rs) echo observer engine ;;
    replica/src/net/*) echo observer release ;;
    replica/src/revert/*) echo observer rescue ;;
    replica/* | tests/clients/* | tests/interop/*observe* | tests/interop/*undo*) echo observer ;;
    backup/src/read/*) echo backup rescue ;;
    backup/* | tests/s3-server) echo backup ;;
    tools/src/offline/*) echo rescue backup observer ;;
    tools/* | tests/start/* | tests/config-rules/* | tests/interop/*restore*) echo rescue ;;
    tests/interop/repair | tests/interop/*drill* | tests/interop/*twin* | tests/interop/*frozen*) echo rescue ;;
    *) echo rescue backup observer ;;
    esac
}
