#!/bin/bash
# Installs the real speech engine with bin/maille, and lets it transcribe a sentence in two sandboxes:
#   unit    deploy/maille.service, on a Debian 13 machine with systemd. The installation's refusals are checked first.
#   image   the root file system that deploy/Dockerfile describes, read-only and with the Helm chart's restrictions.
# It needs Debian with root, but no container engine:
#   deploy/speech-test.sh [unit] [image]
# The first run downloads the engine and Debian. SPEECH_FILES can name a directory with the downloaded engine.
set -euo pipefail
cd "$(dirname "$0")/.."
cache=${XDG_CACHE_HOME:-$HOME/.cache}/maille
files=${SPEECH_FILES:-$cache/speech-files}
path=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
keys='{app: a-secret-for-this-test-of-32-bytes-or-more}'

title() { printf '\n=== %s\n' "$*"; }
fail() {
	echo "speech-test: $*" >&2
	exit 1
}
debian() { # debian NAME MMDEBSTRAP-ARGUMENT...: creates a root file system in the cache, once
	[ ! -d "$cache/$1" ] || return 0
	rm -rf "$cache/$1.new" # of a run that was interrupted
	mmdebstrap --quiet --variant=minbase --dpkgopt=force-unsafe-io "${@:2}" "$cache/$1.new"
	mv "$cache/$1.new" "$cache/$1"
}
overlay() { # overlay NAME: mounts a copy of a cached root file system at $root, with the engine's files in /mnt/files
	mkdir "$dir"/{new,work,root}
	mount -t overlay overlay -o "lowerdir=$cache/$1,upperdir=$dir/new,workdir=$dir/work" "$root"
	mkdir "$root/mnt/files"
	mount -o bind,ro "$files" "$root/mnt/files"
}
says() { # says PATTERN: shows its input, which must match
	tee "$dir/said"
	grep -qE "$1" "$dir/said" || fail "the output lacks: $1"
}
transcribes() { says 'the speech engine took .* for a sentence'; }
check_worker() { # the node's worker has loaded the model, and yields CPU time and memory to the node
	local pid
	for _ in $(seq 600); do
		pid=$(pgrep --full 'python.*/worker\.py' || true) # the PID namespace contains only this test
		[ -z "$pid" ] || ! grep -qs pipe_read "/proc/$pid/wchan" || break
		sleep 0.2
	done
	[ -n "$pid" ] || fail "the node has no speech worker"
	echo "$(ps -o uid=,nice= -p "$pid") $(cat "/proc/$pid/oom_score_adj" "/proc/$pid/wchan" | xargs)" |
		says '^ *[1-9][0-9]* +19 1000 .*pipe_read'
}

# The image's last stage: its first RUN installs the packages, and creates the user.
packages=$(sed -n '/^FROM debian/,$p' deploy/Dockerfile | awk 'sub(/^RUN /, "") { on = 1 } on; on && !/\\$/ { exit }')
release=$(sed -n 's/^FROM debian:\(.*\)-slim$/\1/p' deploy/Dockerfile)
image=image-$(sha256sum <<<"$release $packages" | cut -c-12)

prepare_unit() { debian debian-trixie-python --include=systemd-sysv,procps,python3 trixie; }
prepare_image() {
	PACKAGES=$packages debian "$image" --customize-hook='chroot "$1" sh -c "$PACKAGES"' "$release"
}

test_unit() {
	overlay debian-trixie-python
	install bin/maille "$root/usr/bin"
	install -m 644 deploy/maille.service "$root/etc/systemd/system"
	mount -t tmpfs none /run
	umount -R /sys/fs/cgroup
	mount -t cgroup2 none /sys/fs/cgroup # whatever the machine has there: Debian 13 needs the second version
	mkdir "/sys/fs/cgroup/${dir##*/}"
	(
		echo $BASHPID >"/sys/fs/cgroup/${dir##*/}/cgroup.procs"
		exec systemd-nspawn --quiet --register=no --keep-unit --boot --machine=speech --directory="$root" \
			>"$dir/console" 2>&1 </dev/null
	) &
	local nspawn=$!
	run() { nsenter --all --target "$(pgrep --parent $nspawn)" env -i HOME=/root PATH=$path bash -ec "cd; $*" 2>&1; }
	for _ in $(seq 300); do
		[[ ! $(run systemctl is-system-running --wait 2>&1) =~ ^(running|degraded)$ ]] || break
		sleep 0.2
	done
	run "useradd --system --user-group --home-dir /var/lib/maille maille; mkdir /etc/maille
		echo 'keys: $keys' >/etc/maille/node.yaml; systemctl enable --now maille"

	# The machine has no network, so a refusal that came after the start of a download would not be seen.
	refused() { run "$1; ! maille speech install ${3:-}" | says "^maille: .*$2"; } # refused SETUP REASON [FLAGS]
	title "a small disk"
	refused 'mount -t tmpfs -o size=500m none /srv' 'not enough disk space in /srv/speech' '--dir /srv/speech'
	title "a disk on which programs cannot run"
	refused 'mount -o remount,noexec,size=20g /srv' 'without the noexec option' '--dir /srv/speech --from /mnt/files'
	title "no Python"
	refused 'mkdir -p python/{bin,lib}; mv /usr/bin/python3* python/bin; cp -r /usr/lib/python3.* python/lib' \
		'needs Python 3.11'
	title "a Python in root's home directory"
	refused 'PATH=/root/python/bin:$PATH' 'cannot run /root/python/bin/python3.*ProtectHome'
	title "a Python that only root can read"
	refused 'mv python /opt; chmod 700 /opt/python; PATH=/opt/python/bin:$PATH' 'its user maille lacks the permission'

	title "install for the service"
	run 'cp -a /opt/python/bin/* /usr/bin; umask 077; maille speech install --from /mnt/files; systemctl restart maille'
	check_worker
	if run journalctl --no-pager -u maille | grep 'subtitles are'; then fail "the node reports a failure"; fi

	title "transcribe with the unit's settings"
	# Unlike a node, maille doctor asks the kernel whether the clock is synchronised.
	run "systemctl stop maille; cd /etc/systemd/system; cp maille.service doctor.service; mkdir doctor.service.d
		printf '%s\n' [Service] Type=oneshot Restart=no StandardOutput=file:/root/doctor SystemCallFilter=adjtimex \
			ExecStart= 'ExecStart=-/usr/bin/maille doctor -c /etc/maille/node.yaml' >doctor.service.d/command.conf
		systemctl daemon-reload; systemctl start doctor; cat /root/doctor" | transcribes
}

test_image() {
	overlay "$image"
	install bin/maille "$root/usr/bin"
	chroot "$root" setcap cap_net_bind_service=p /usr/bin/maille
	cp -a "$root/var/lib/maille" "$dir/volume" # as Docker fills a new volume
	mount --bind "$dir/volume" "$root/var/lib/maille"
	mount --rbind /dev "$root/dev"
	mount -t proc none "$root/proc"
	mount -o remount,bind,ro "$root"
	local user home
	user=$(sed -n 's/^USER //p' deploy/Dockerfile)
	home=$(chroot "$root" getent passwd "${user%:*}" | cut -d: -f6)
	run() {
		chroot "$root" setpriv --reuid="${user%:*}" --regid="${user#*:}" --clear-groups --bounding-set=-all \
			--no-new-privs env -i HOME="$home" PATH=$path MAILLE_KEYS="$keys" maille "$@" 2>&1
	}
	title "install in the image"
	run speech install --from /mnt/files
	title "install again, as an init container does, without a network"
	run speech install | says 'up to date'
	title "transcribe in the image"
	{ run doctor || true; } | transcribes # its other checks can fail here
	run serve >"$dir/log" &
	check_worker
}

if [ "${1:-}" = inside ]; then
	dir=$3 root=$3/root
	ip link set lo up
	"test_$2"
	exit
fi

if [ "$(id -u)" != 0 ] || [ "$(command -v ip pgrep mmdebstrap systemd-nspawn bin/maille | wc -l)" != 5 ]; then
	fail "needs root, make build, and the packages mmdebstrap, systemd-container, iproute2 and procps"
fi
mkdir -p "$cache"
[ -n "${SPEECH_FILES:-}" ] || bin/maille speech download --platform "linux/$(dpkg --print-architecture)" "$files"
[ $# -gt 0 ] || set -- unit image
for sandbox in "$@"; do
	"prepare_$sandbox"
	dir=$(mktemp -d) status=0
	unshare --net --mount --pid --fork --kill-child --mount-proc bash "$0" inside "$sandbox" "$dir" || status=$?
	groups=$(findmnt --noheadings --first-only --types cgroup2 --output TARGET)/${dir##*/}
	[ ! -d "$groups" ] || find "$groups" -depth -type d -exec rmdir {} \;
	rm -rf "$dir"
	[ $status = 0 ] || exit $status
	echo "speech-test: the engine works in the $sandbox"
done
