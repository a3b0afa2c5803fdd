#!/usr/bin/env bash
# Counts what a server does in each second of the scenario office, once all clients have settled: first a maille node,
# then LiveKit's server ($PEER) if it is given. With the argument cameras-150, it counts that scenario's three nodes.
source "$(dirname "$0")/alone.sh"
census=$(mktemp)
trap 'rm "$census"' EXIT
go build -o "$census" ./bench/census

# count TITLE SECONDS PROCESSES MEDIA-PORT ARGUMENT... runs a load test, and counts the matching processes after a time.
count() {
	local title=$1 wait=$2 processes=$3 port=$4
	shift 4
	bin/maille bench run "$@" > /dev/null &
	local run=$!
	sleep "$wait"
	printf '\n== %s\n' "$title"
	"$census" -media "$port" $(pgrep -f "$processes")
	wait $run || [ $? = 4 ] # the capture may taint the run
}

# Counting starts at least 15 s after the last join, because servers keep a new camera's highest layer on at first.
if [ "${1:-}" = cameras-150 ]; then
	count 'maille, three nodes' 65 'maille serve' 7882 cameras-150 --duration 28s
	exit
fi
office=$(mktemp --suffix .yaml)
trap 'rm "$census" "$office"' EXIT
sed 's/^duration:.*/duration: 30s\nindependent: true/' bench/load/scenarios/office.yaml > "$office"
bin/maille dev --regions paris > /dev/null &
listening 7880
count maille 28 'maille dev' 7882 "$office" --target ws://127.0.0.1:7880
kill %1
if [ -n "${PEER:-}" ]; then
	"$PEER" --config-body "$peer_config" > /dev/null &
	listening 7980
	count LiveKit 28 "^$PEER" 7982 "$office" --target ws://127.0.0.1:7980 --api-key $key --api-secret $secret
fi
