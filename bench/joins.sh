#!/usr/bin/env bash
# Prints the processor time that a node needs for one join, as a room fills with 1,000 people who are only there.
source "$(dirname "$0")/alone.sh"
bin/maille dev --regions paris > /dev/null &
await() { # await PEOPLE: prints how many there are then, the processor time so far, and the time
	until curl -s http://127.0.0.1:6789/metrics | awk -v least="$1" -v now="$(date +%s.%N)" '/^maille_participants_active[ {]/ { people += $NF } /^process_cpu_seconds_total/ { cpu = $2 }
		END { if (cpu == "" || people < least) exit 1; print people + 0, cpu, now }'; do
		[ $SECONDS -lt 180 ] || { echo "timed out waiting for $1 participants to join" >&2; exit 1; }
		sleep 0.5
	done
}
listening 7880
bin/maille bench run cost --target ws://127.0.0.1:7880 --video-publishers 0 --subscribers 1000 --num-per-second 20 --duration 60s > /dev/null &
joins=$(for size in 100 200 400 800; do echo $size "$(await $((size - 50)))" "$(await $((size + 50)))"; done)
await 1000 > /dev/null
sleep 3
before=$(await 1000)
sleep 10
awk -v idle="$before $(await 1000)" '
	BEGIN { split(idle, at); each = (at[5] - at[2]) / (at[6] - at[3]) / 1000; printf "idle participant: %.2f ms of CPU time per second\n", 1000 * each }
	{ ms = 1000 / ($5 - $2); printf "%4d participants: %.1f ms of CPU time per join, %.1f ms excluding those already connected\n", $1, ms * ($6 - $3), ms * ($6 - $3 - each * $1 * ($7 - $4)) }' <<< "$joins"
