#!/usr/bin/env bash
# Tests the gradual switch from LiveKit's server ($PEER) to three nodes, in an isolated network namespace. See
# switchover/doc.go. Arguments such as -seed 7 are passed to the test.
[ -x "${PEER:-}" ] || { echo "set PEER=/path/to/livekit-server to the server binary to switch from"; exit 1; }
[ -n "${ALONE:-}" ] || go test -c -o bin/switchover.test ./bench/switchover || exit # the namespace cannot download modules
source "$(dirname "$0")/alone.sh"
bin/switchover.test -test.v -test.timeout 10m -maille "$PWD/bin/maille" -livekit "$(realpath "$PEER")" "$@"
