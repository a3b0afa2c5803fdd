#!/bin/bash
# Simulates a year of the meeting service, and measures how long a real server takes to restart with the result.
# The simulation has fake rooms, sign-in and Raft. The 400 users of 20 directory shards meet for 470 days in virtual
# time. Their state is then copied to all 10,000 shards, for a working day at full size.
# Usage: bench/year.sh MAILLE [SNAPSHOT]. With a SNAPSHOT, it skips the simulation.
set -euo pipefail

maille=$1
limit_s=30
dir=$(mktemp -d)
server=
trap '[ -z "$server" ] || kill "$server"; wait; rm -rf "$dir"' EXIT

snapshot=${2:-$dir/snapshot}
if [ $# -lt 2 ]; then # in memory, because the simulation syncs its journal far more often than a node does
	TMPDIR=/dev/shm go test ./node/meet -count=1 -v -timeout 1h -run '^TestYear$' -year "$snapshot"
fi

cat >"$dir/node.yaml" <<EOF
data_dir: $dir/data
bind: 127.0.0.1
advertise: 127.0.0.1
admin: 127.0.0.1:7899
keys: {APIyear: a-secret-for-a-benchmark-of-32-bytes-or-more}
meetings: {enabled: true}
EOF

# start returns when the server has committed a new meeting.
start() {
	"$maille" serve -c "$dir/node.yaml" >"$dir/log" 2>&1 &
	server=$!
	until "$maille" meeting create --admin 127.0.0.1:7899 >/dev/null 2>&1; do
		if ! kill -0 "$server" || ((SECONDS > 10 * limit_s)); then
			cat "$dir/log"
			exit 1
		fi
		sleep 0.5
	done
}

SECONDS=0
start
kill "$server"
wait
server=
"$maille" cluster snapshot restore -c "$dir/node.yaml" "$snapshot" --yes
SECONDS=0
start
took=$SECONDS
echo "snapshot: $(du -m "$snapshot" | cut -f1) MiB; restart: $took s; peak memory: $(awk '/VmHWM/ { print int($2 / 1024) }' "/proc/$server/status") MiB"
"$maille" meeting list --admin 127.0.0.1:7899 | tail -n 1
((took <= limit_s))
