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

    release/* | deploy/* | LICENSE | tests/released-api/* | tests/interop/*release* | tests/interop/alerts*) echo release ;;
    codecs/* | image/*) echo engine rescue observer ;;
    # The sanitizer and the fuzzers are in `engine`, and the static program is in `release`.
    replica/src/security/* | replica/src/wire/* | replica/src/fuzzing.rs) echo observer engine ;;
    replica/src/net/*) echo observer release ;;
    replica/src/revert/*) echo observer rescue ;;
    replica/* | cli/*/observe/* | cli/*/revert* | cli/*/history* | cli/*/undo/*) echo observer ;;
    tests/clients/* | tests/authorizer/* | tests/mistakes/observer/* | tests/interop/*observe* | tests/interop/*undo*) echo observer ;;
    backup/src/read/*) echo backup rescue ;;
    backup/* | cli/*/backup*) echo backup ;;
    tools/src/offline/*) echo rescue backup observer ;;
    tools/* | cli/*/restore* | cli/*/repair* | cli/*/check_start* | cli/*/fit/* | cli/*/agreement/*) echo rescue ;;
    tests/start/* | tests/config-rules/* | tests/src/fit/* | tests/src/crash/repair/* | tests/interop/*restore*) echo rescue ;;
    tests/interop/repair | tests/interop/*drill* | tests/interop/*twin* | tests/interop/*frozen*) echo rescue ;;
    io/* | engine/* | examples/* | benches/* | fuzz/* | cli/*/dump* | cli/*/format*) echo engine ;;
    tests/kafka-node/* | tests/mistakes/* | tests/src/crash/* | tests/src/support/* | tests/interop/*voter*) echo engine ;;
    cli/*) echo rescue backup observer ;;
    *) echo "${AREAS[@]}" ;;
    esac
}
