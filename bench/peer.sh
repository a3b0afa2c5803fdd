#!/usr/bin/env bash
# Compares how many packets LiveKit's server ($PEER) and a maille node send to clients per CPU second. Both run in an isolated
# network namespace and serve the same meetings in turn. Arguments such as office or 5:0:20 select meetings (see alone.sh).
# All other arguments are passed to maille bench versus.
[ -x "${PEER:-}" ] || { echo "set PEER=/path/to/livekit-server to the server binary to compare with"; exit 1; }
source "$(dirname "$0")/alone.sh"
# Each meeting gets new servers, because a process keeps much of the memory that an earlier meeting needed.
start_servers() {
	"$PEER" --config-body "$peer_config" > /dev/null &
	bin/maille dev --regions paris > /dev/null &
	listening 7980
	listening 7880
}
meetings=() flags=()
for arg in "$@"; do
	case $arg in office | roll-call | [0-9]*:*:*) meetings+=("$arg") ;; *) flags+=("$arg") ;; esac
done
[ ${#meetings[@]} != 0 ] || meetings=("${usual[@]}")
for meeting in "${meetings[@]}"; do
	printf '\n== %s\n' "$meeting"
	start_servers
	bin/maille bench versus "ws://$key:$secret@127.0.0.1:7980" ws://127.0.0.1:7880 --metrics 127.0.0.1:7989,127.0.0.1:6789 \
		--scenario "$(scenario_of "$meeting")" $(flags_of "$meeting") "${flags[@]}"
	# Resident memory also counts the mapped binary, which the kernel may map in 2 MB pages and can reclaim at any time.
	for pid in $(jobs -p); do
		awk '/^Name/ { name = $2 } /^VmRSS/ { all = $2 } /^RssAnon/ { printf "%s: %.0f MB resident, %.0f MB without mapped files\n", name, all / 1e3 * 1.024, $2 / 1e3 * 1.024 }' /proc/$pid/status
	done
	kill -KILL $(jobs -p)
	wait 2> /dev/null
done
