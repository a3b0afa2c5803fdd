#!/usr/bin/env bash
# Finds the capacity of a maille node with $BUDGET percent of core 0, or that of $PEER: janus, or the binary of LiveKit's server.
# The load generator runs on the other cores. Arguments are passed to maille bench capacity. Requires root, for the cgroup.
source "$(dirname "$0")/alone.sh"
# In microseconds. A server that has used its quota waits for the next period, so the default of 100 ms would decide the latency.
period=10000
quota=$((period * ${BUDGET:-50} / 100))
parent=/sys/fs/cgroup
[ -e $parent/cgroup.controllers ] || parent+=/cpu # cgroup v1
group=$(mktemp -d $parent/maille-capacity-XXXXXX)
clean_up() {
	for pid in $(jobs -p); do kill -KILL "$pid" || true; done
	wait
	rmdir "$group"
}
trap 'clean_up 2> /dev/null' EXIT
# The highest weight keeps other processes from taking a part of the budget.
if [ -e "$group/cpu.max" ]; then
	echo "$quota $period" > "$group/cpu.max"
	echo 10000 > "$group/cpu.weight"
else
	echo $period > "$group/cpu.cfs_period_us"
	echo $quota > "$group/cpu.cfs_quota_us"
	echo 262144 > "$group/cpu.shares"
fi
limited() {
	echo 0 > "$group/cgroup.procs"
	exec taskset -c 0 "$@" > /dev/null
}
others=1-$(($(nproc) - 1))
if [ "${PEER:-}" = janus ]; then
	address=192.0.2.1 # Janus ignores loopback interfaces
	ip link add janus up type veth peer name unused
	ip link set unused up
	ip address add $address/32 dev janus
	# Janus creates html/recordings in its working directory.
	limited env -C bin janus --configs-folder "$PWD/bench/janus/config" &
	taskset -c "$others" bin/janus-bridge -listen :7980 &
	listening 8188
	listening 7980
	# The bridge relays media, but no roster.
	server=(--target ws://$address:7980 --slo 'loss<0.1%,e2e.p99<50ms,participants>=0%')
elif [ -n "${PEER:-}" ]; then
	limited "$PEER" --config-body "$peer_config" &
	listening 7980
	server=(--target "ws://$key:$secret@127.0.0.1:7980" --metrics 127.0.0.1:7989)
else
	if [[ " $* " = *" office-443 "* ]]; then
		export MAILLE_TURN_DOMAIN=localhost MAILLE_TURN_TLS_PORT=443 MAILLE_TURN_KEY=$PWD/bin/turn.key
		export MAILLE_TURN_CERT=$PWD/bin/turn.crt SSL_CERT_FILE=$PWD/bin/turn.crt
		openssl req -x509 -newkey ed25519 -noenc -subj /CN=localhost -addext subjectAltName=DNS:localhost \
			-keyout "$MAILLE_TURN_KEY" -out "$MAILLE_TURN_CERT"
	fi
	# LiveKit's server accepts meetings at any CPU usage, so the node does too.
	limited env MAILLE_CAPACITY_OVERLOAD=serve bin/maille dev --regions paris &
	listening 7880
	server=(--target ws://127.0.0.1:7880 --metrics 127.0.0.1:6789)
fi
# On a single core, a garbage collection pauses the generator, and the burst that follows overloads the server.
GOGC=off GOMEMLIMIT=4GiB taskset -c "$others" bin/maille bench capacity "${server[@]}" "$@"
