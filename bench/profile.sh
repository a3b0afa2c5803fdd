#!/usr/bin/env bash
# Writes a node's CPU profile to a file, for go build -pgo. The load is as high as a 2-core machine can generate: small
# meetings first, and then a large one with every camera on. bin/maille must be built with -trimpath.
source "$(dirname "$0")/alone.sh"
mount --bind bin /usr/local/sbin # the profile has the path of the program
MAILLE_CAPACITY_OVERLOAD=serve /usr/local/sbin/maille dev --regions paris > /dev/null &
listening 7880
curl -fsS -o "$1.new" "http://127.0.0.1:6789/debug/pprof/profile?seconds=80" &
run() { bin/maille bench run "$@" --target ws://127.0.0.1:7880 --slo 'joined>=100%' > /dev/null || [ $? = 4 ]; } # 4: a busy machine
sed 's/^rooms:.*/rooms: 32/' bench/load/scenarios/office.yaml > bin/profile.yaml
run bin/profile.yaml --ramp 10s --duration 25s
run cameras-150 --ramp 25s --duration 5s
wait $!
mv "$1.new" "$1"
