# For the scripts beside this one. Whichever sources it starts again in a network namespace of its own, without a way out,
# and its processes end with it.
set -euo pipefail
if [ $$ != 1 ] || [ -z "${ALONE:-}" ]; then
	[ "$(id -u)" = 0 ] && user=() || user=(--user --map-root-user) # root may have larger buffers
	ALONE=yes exec unshare "${user[@]}" --net --pid --fork --kill-child --mount-proc "$0" "$@"
fi
ip link set lo up

listening() { timeout 30 bash -c "until (exec 3<>/dev/tcp/127.0.0.1/$1) 2>/dev/null; do sleep 0.1; done"; }

# A meeting is office, roll-call, or cameras:microphones:viewers, optionally followed by :--no-simulcast.
usual=(office 5:0:20 10:0:60:--no-simulcast 0:10:80)
scenario_of() { [[ $1 = *:* ]] && echo cost || echo "$1"; }
flags_of() {
	local cameras microphones people more
	[[ $1 = *:* ]] || return 0
	IFS=: read -r cameras microphones people more <<< "$1"
	echo "--video-publishers $cameras --audio-publishers $microphones --subscribers $people $more"
}

# The configuration of LiveKit's server in comparisons.
key=bench secret=a-secret-of-this-namespace-alone-0123456789
peer_config="
port: 7980
bind_addresses: [127.0.0.1]
prometheus: {port: 7989}
keys: {$key: $secret}
logging: {level: error}
rtc:
  node_ip: 127.0.0.1
  udp_port: 7982
  tcp_port: 7981
  use_external_ip: false
  enable_loopback_candidate: true
  stun_servers: ['127.0.0.1:7982']
  batch_io: {batch_size: 128, max_flush_interval: 2ms} # as its documentation advises for high load
"
