#!/usr/bin/env bash
# $CROWD muted participants enter within a minute, while four others talk. They listen like the built-in page, and watch
# no video.
# The node has core 0, and the clients have core 1.
source "$(dirname "$0")/alone.sh"
out=bench/out/crowd
mkdir -p $out
echo '{ramp: 1s, duration: 80s, layout: speaker, regions: [{name: paris, people: 4, cameras: 1, microphones: 4}]}' > $out/talkers.yaml
n=${CROWD:-500}
echo "{ramp: 60s, duration: 15s, layout: audio, built_in_page: true, regions: [
  {name: crowd, people: $n, cameras: $n, muted_cameras: $n, microphones: $n, muted_microphones: $n}]}" > $out/crowd.yaml
taskset -c 0 bin/maille dev --regions paris > /dev/null &
node=$!
listening 7880
run() { # run NAME NICENESS
	nice -n "$2" taskset -c 1 bin/maille bench run "$out/$1.yaml" --room hall --target ws://127.0.0.1:7880 \
		--slo 'joined>=100%,dropped<1,join.p95<2s' > "$out/$1.log"
}
trap 'sed -sn "1F; /^METRIC/,\$p" $out/*.log' EXIT
run talkers -10 &
talkers=$!
sleep 4
run crowd 0 &
sleep 75
awk '{ printf "node: %.0f CPU-seconds, %d MiB\n", ($14 + $15) / 100, $24 / 256 }' /proc/$node/stat
status=0
for pid in $! $talkers; do wait "$pid" || status=$?; done
exit $status
