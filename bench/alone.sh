# For the scripts beside this one. Whichever sources it starts again in a network namespace of its own, without a way out,
# and its processes end with it.
set -euo pipefail
if [ $$ != 1 ] || [ -z "${ALONE:-}" ]; then
	[ "$(id -u)" = 0 ] && user=() || user=(--user --map-root-user) # root may have larger buffers
	ALONE=yes exec unshare "${user[@]}" --net --pid --fork --kill-child --mount-proc "$0" "$@"
fi
ip link set lo up

listening() { timeout 30 bash -c "until (exec 3<>/dev/tcp/127.0.0.1/$1) 2>/dev/null; do sleep 0.1; done"; }

# Meetings are cameras:microphones:people who watch, and if wanted :--no-simulcast.
usual=(5:0:20 5:0:20:--no-simulcast 10:0:60:--no-simulcast 0:10:80 0:5:50)
flags_of() {
	local cameras microphones people more
	IFS=: read -r cameras microphones people more <<< "$1"
	echo "--video-publishers $cameras --audio-publishers $microphones --subscribers $people $more"
}
