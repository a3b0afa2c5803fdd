#!/usr/bin/env bash
# Measures the README's figures for capacity, a large meeting and packet loss, and compares them with the README. With
# PEER=/path/to/livekit-server, it also measures LiveKit's. Requires root and an idle machine.
set -euo pipefail
out=bench/out/headlines
tainted() { [ $? = 4 ]; } # the figures are checked all the same

# Runs in a network namespace of its own.
if [ "${1:-}" = one-node ]; then
	source "$(dirname "$0")/alone.sh"
	bin/maille dev --regions paris >/dev/null &
	listening 7880
	bin/maille bench run cameras-150 --duration 40s --slo 'joined>=100%,loss<0.1%' --out $out/one-node \
		--target ws://127.0.0.1:7880 --metrics 127.0.0.1:6789 || tainted
	exit
fi

rm -rf $out
mkdir -p $out
search() { BUDGET=40 bench/capacity.sh --settle 8s --duration 5s "$@" || tainted; }
packet_loss() { node bench/e2e/run.mjs weak --clients sdk --phases down-15 --out "$out/$1" "${@:2}" | tee "$out/$1.md"; }

PEER='' search --start 64 --step 16 --num-per-second 12 --out $out/capacity
# make bench-results checks this scenario's other goals.
bin/maille bench run cameras-150 --duration 40s --slo 'joined>=100%,loss<0.1%' --out $out/three-nodes || tainted
"$0" one-node
packet_loss loss
if [ -n "${PEER:-}" ]; then
	search --start 24 --step 4 --num-per-second 2.5 --out $out/livekit-capacity
	packet_loss livekit-loss --livekit "$PEER"
fi
go run ./bench/published -headlines $out
