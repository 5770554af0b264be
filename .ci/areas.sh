# shellcheck shell=bash
# Maps a file to the areas of `.ci/long` that are closest to it. For example, a restore also runs the log, but a fault
# of the log shows first in the area `engine`.

AREAS=(engine rescue backup observer release)

areas_of() { # FILE: the first pattern that matches decides
    case $1 in
    # The parts `round-trips` and `packages` read these pages.
    docs/differences.md) echo engine ;;
    README.md | docs/embedding.md) echo release ;;
    *.md | docs/*) ;;

    codecs/Cargo.toml | io/Cargo.toml | engine/*Cargo.toml | engine/*src/lib.rs) echo engine release ;;
    codecs/* | image/*) echo engine rescue observer ;;
    tools/src/offline/*) echo rescue backup observer ;;
    tools/src/* | tools/tests/* | tests/start/* | tests/config-rules/* | tests/src/fit/* | tests/src/crash/repair/*) echo rescue ;;
    backup/src/* | backup/tests/* | cli/*/backup*) echo backup ;;
    replica/src/* | cli/*/observe/* | cli/*/revert* | cli/*/history* | cli/*/undo/*) echo observer ;;
    tests/clients/* | tests/authorizer/* | tests/mistakes/observer/*) echo observer ;;
    cli/*/restore* | cli/*/repair* | cli/*/check_start* | cli/*/fit/* | cli/*/agreement/*) echo rescue ;;
    io/* | engine/* | examples/* | benches/* | fuzz/* | tests/kafka-node/* | tests/mistakes/* | tests/src/crash/*) echo engine ;;
    release/* | deploy/* | tests/released-api/*) echo release ;;
    *) echo "${AREAS[@]}" ;;
    esac
}
