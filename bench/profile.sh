#!/usr/bin/env bash
# Writes to a file what a node spends its processor time on in the meetings of peer.sh, for go build -pgo.
source "$(dirname "$0")/alone.sh"
mount --bind bin /usr/local/sbin # the profile has the path of the program
/usr/local/sbin/maille dev --regions paris > /dev/null &
listening 7880
curl -fsS -o "$1.new" "http://127.0.0.1:6789/debug/pprof/profile?seconds=$((20 * ${#usual[@]}))" &
for meeting in "${usual[@]}"; do
	bin/maille bench run "$(scenario_of "$meeting")" --target ws://127.0.0.1:7880 --ramp 4s --duration 15s $(flags_of "$meeting") > /dev/null || [ $? = 4 ] # a busy machine
done
wait $!
mv "$1.new" "$1"
