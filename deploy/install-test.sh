#!/bin/bash
# Installs maille on three machines as an operator does. First one of them replaces LiveKit's server and grows to a mesh during a
# meeting in Chromium. Then one hosts a meeting with a guest, and
# a mesh is installed from dpkg -i and what each message says. Last, the released version is installed by
# hand, and upgraded as docs/operate.md says. The machines are Debian 12 and 13 with systemd, in containers with the addresses of the
# manual. It takes 5 minutes, and needs Debian with root:
#   make install-test
set -euo pipefail
cd "$(dirname "$0")/.."
released=285643ef
debian=${XDG_CACHE_HOME:-$HOME/.cache}/maille/debian

if [ "${1:-}" != inside ]; then
	if [ "$(id -u)" != 0 ] || [ "$(command -v dpkg ip openssl mmdebstrap systemd-nspawn chromium pebble | wc -l)" != 7 ]; then
		echo "install-test: needs root, and the packages mmdebstrap, systemd-container, iproute2, chromium and pebble"
		exit 1
	fi
	dir=$(mktemp -d)
	clean() {
		find "$(findmnt --noheadings --first-only --types cgroup2 --output TARGET)/${dir##*/}" -depth -type d -exec rmdir {} \; 2>/dev/null
		git worktree remove --force "$dir/released" 2>/dev/null
		rm -rf "$dir"
	}
	trap clean EXIT
	for release in bookworm trixie; do
		[ -d "$debian-$release" ] && continue
		rm -rf "$debian-$release.new" # of a run that was interrupted
		mkdir -p "${debian%/*}"
		mmdebstrap --quiet --variant=minbase --include=systemd-sysv,procps --dpkgopt=force-unsafe-io "$release" "$debian-$release.new"
		mv "$debian-$release.new" "$debian-$release"
	done
	export ARCHES=$(dpkg --print-architecture)
	git worktree add --quiet --detach "$dir/released" $released
	make --no-print-directory -C "$dir/released" package VERSION=v0.1.0
	rm -f bin/maille_*.deb
	make --no-print-directory package VERSION=v0.2.0
	unshare --net --mount --pid --fork --kill-child --mount-proc bash "$0" inside "$dir"
	exit
fi
dir=$2 root=$PWD pages=("$PWD"/docs/{mesh,operate,meetings}.md) arch=$ARCHES
export PATH=$dir/bin:$PATH
mkdir "$dir/bin" "$dir/operator"
cp "bin/maille-$arch" "$dir/bin/maille"
ln -s "$PWD/bin" "$dir/operator/bin"
cd "$dir/operator"

# The machine of the operator is 192.0.2.1.
ip link set lo up
ip link add mesh type bridge
ip addr add 192.0.2.1/24 dev mesh
ip link set mesh up
echo 1 >/proc/sys/net/ipv4/ip_forward # for the participant behind a firewall
mount -t tmpfs none /run
umount -R /sys/fs/cgroup
mount -t cgroup2 none /sys/fs/cgroup # whatever the machine has there: Debian 13 needs the second version
groups=/sys/fs/cgroup/${dir##*/}

declare -A names=([paris-1]=192.0.2.10 [lyon-1]=192.0.2.20 [marseille-1]=192.0.2.30)
machine() { # machine IP RELEASE
	local at=$dir/$1 n=${1##*.}
	mkdir -p "$at"/{new,work,root} "$groups/$n"
	mount -t overlay overlay -o "lowerdir=$debian-$2,upperdir=$at/new,workdir=$at/work" "$at/root"
	ip netns add "m$n"
	ip link add "to$n" type veth peer name eth0 netns "m$n"
	ip link set "to$n" master mesh up
	ip -n "m$n" link set lo up
	ip -n "m$n" addr add "$1/24" dev eth0
	ip -n "m$n" link set eth0 up
	ip -n "m$n" route add default via 192.0.2.1
	(
		echo $BASHPID >"$groups/$n/cgroup.procs"
		exec systemd-nspawn --quiet --register=no --keep-unit --boot --machine="m$n" --network-namespace-path="/run/netns/m$n" \
			--directory="$at/root" >"$at/console" 2>&1 </dev/null
	) &
	echo $! >"$at/pid"
}
ssh() { # ssh root@NAME-OR-IP COMMAND
	local at=${1#root@} pid init
	shift
	pid=$(cat "$dir/${names[$at]:-$at}/pid")
	init=$(pgrep --parent "$pid")
	nsenter --all --target "$init" env -i HOME=/root TERM=dumb DEBIAN_FRONTEND=noninteractive PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin bash -c "cd; $*"
}
scp() { # scp [-r] FILE... root@NAME-OR-IP:FOLDER
	local to=${*: -1}
	[ "$1" != -r ] || shift
	for file in "${@:1:$#-1}"; do
		tar -C "$(dirname "$file")" -c "$(basename "$file")" | ssh "${to%%:*}" "tar -x --no-same-owner -C ${to#*:}"
	done
}
all() { # all COMMAND
	local at
	for at in "${!names[@]}"; do ssh "root@$at" "$@"; done
}
copy() { # copy FILE, to all
	local at
	for at in "${!names[@]}"; do scp "$1" "root@$at:/root"; done
}
title() { printf '\n=== %s\n' "$*"; }

machine 192.0.2.10 bookworm
machine 192.0.2.20 trixie
machine 192.0.2.30 bookworm
for at in "${names[@]}"; do
	until ssh "root@$at" systemctl is-system-running --wait 2>/dev/null | grep -E 'running|degraded'; do sleep 0.2; done
done

block() { # block TITLE [LANGUAGE]: the first commands below it, without apt-get update, because the machines reach no archive
	awk -v title="$1" -v begin='```'"${2:-sh}" 'code && /^```$/ { exit } code; index($0, title) { found = 1 } found && $0 == begin { code = 1 }' "${pages[@]}" |
		sed "s/_amd64/_$arch/g; s/apt-get update && //" | grep . || { echo "no page has commands for $1" >&2; exit 1; }
}
obey() { # obey COMMAND: types it, and as long as it fails, first what its message says
	local advice='' last
	while true; do
		printf '$ %s\n' "$1"
		eval "$1" >said 2>&1 &
		issuer=$!
		until grep -q '^Waiting on' said || ! kill -0 $issuer 2>/dev/null; do sleep 0.1; done
		cat said
		if kill -0 $issuer 2>/dev/null || wait $issuer; then return; fi
		last=$advice
		advice=$(sed -n 's/.*  \(maille .*\)/\1/p' said | tail -1)
		[ -n "$advice" ] && [ "$advice" != "$last" ] || { echo "install-test: this error does not suggest a new command to run"; exit 1; }
		printf '$ %s\n' "$advice"
		eval "$advice"
	done
}
serving() { # until all three serve people
	local status
	for _ in $(seq 60); do
		status=$(ssh root@lyon-1 maille status 2>&1 || true)
		if grep -q '^restart: safe,' <<<"$status" && [ "$(grep -c serving <<<"$status")" = 3 ]; then
			printf '%s\n' "$status"
			return
		fi
		sleep 1
	done
	printf '%s\n' "$status"
	all 'journalctl --no-pager -u maille | tail -20'
	echo "install-test: the nodes have not found each other within a minute"
	exit 1
}
enrol() { # enrol NAME...: runs the commands that maille node token has printed
	local at command
	for at in "$@"; do
		command=$(grep -A1 "^$at, region" said | grep MAILLE_JOIN=)
		printf '%s $ %s\n' "$at" "$command"
		ssh "root@$at" "$command"
	done
	wait $issuer
}
purge() {
	title "stop and purge"
	local at left
	for at in "${!names[@]}"; do
		ssh "root@$at" 'systemctl stop maille && systemctl show --property Result,ActiveState maille && dpkg --purge maille 2>&1' | tee said
		grep -qx ActiveState=inactive said && grep -qx Result=success said
		ssh "root@$at" "$(sed -n 's/.*to remove it: //p' said)"
		left=$(ssh "root@$at" 'systemctl --failed --no-legend; find / -xdev -name "*maille*" -not -path "/root/*"')
		[ -z "$left" ] || { echo "install-test: the purge left behind: $left"; exit 1; }
	done
}
meeting() { # lets the participants take their next step, and waits for its result
	echo >&"${browsers[1]}"
	read -r result <&"${browsers[0]}"
	echo "$result"
}

title "from livekit.yaml to a meeting over HTTPS"
secret=$(openssl rand -hex 32)
coproc browsers { node "$root/bench/e2e/run.mjs" install --out "$root/bench/out/install" --ca 192.0.2.1 --domain meet.example.org \
	--address 192.0.2.10 --other ws://192.0.2.20:7880 --key app --secret "$secret"; }
read -r acme trust <&"${browsers[0]}"
cat >livekit.yaml <<END
port: 7880
rtc: {tcp_port: 7881, port_range_start: 50000, port_range_end: 60000}
redis: {address: "localhost:6379"}
keys: {app: $secret}
END
copy bin/maille_*.deb
scp livekit.yaml root@paris-1:/root
# A real machine has a DNS record and trusts the default CA.
ssh root@paris-1 'echo 192.0.2.10 meet.example.org >>/etc/hosts && mkdir -p /etc/ssl/certs && cat >/etc/ssl/certs/test-ca.pem' <"$trust"
commands=$(block '## One server' | sed "s|apt-get install|& -y|; s|--https-domain|--https-acme-url $acme &|")
[ "$(wc -l <<<"$commands")" -le 3 ]
ssh root@paris-1 "set -ex; $commands"
meeting
ssh root@paris-1 maille status
ssh root@paris-1 maille doctor

title "two more nodes join during the meeting"
for at in lyon-1 marseille-1; do ssh "root@$at" 'dpkg -i maille_*.deb' >/dev/null; done
obey "ssh root@paris-1 maille node token lyon-1 marseille-1"
enrol lyon-1 marseille-1
serving
ssh root@paris-1 maille cert export ca
meeting
ssh root@lyon-1 maille room show install
echo >&"${browsers[1]}"
ssh root@paris-1 'systemctl restart maille' # it has no seeds, and must find the others again
serving
purge

title "one server: reload, restart, back up and restore"
all 'dpkg -i maille_*.deb' >/dev/null
ssh root@paris-1 "bash -exs" <<END
ready() { timeout 30 maille status --wait-restart; }
echo 'keys: {first: $secret}' >/etc/maille/node.yaml
systemctl start maille && ready
pid=\$(systemctl show --property MainPID --value maille)
echo 'keys: {second: $secret' >/etc/maille/node.yaml
if systemctl reload maille; then exit 1; fi
echo 'keys: {second: $secret}' | install -m 600 /dev/stdin /etc/maille/node.yaml
systemctl reload maille
maille keys list | grep second
kill -0 \$pid
systemctl show --property OOMPolicy --value maille | grep -x continue
until maille keys add third >/dev/null; do sleep 1; done
$(block '## Backup and restore')
# This process stands in for ffmpeg. It must get SIGKILL after the node has stopped, and no SIGTERM before.
sleep 100 &
echo \$! >/sys/fs/cgroup/system.slice/maille.service/cgroup.procs
systemctl stop maille
wait \$! || [ \$? = 137 ]
rm -rf /var/lib/maille/*
$(block '### Loss of all disks')
systemctl start maille && ready
maille keys list | grep third
END
purge

title "three commands to a meeting with a guest"
coproc browsers { node "$root/bench/e2e/run.mjs" install-meeting --out "$root/bench/out/install-meeting" \
	--ca 192.0.2.1 --address 192.0.2.10; }
read -r acme trust <&"${browsers[0]}"
ssh root@paris-1 'cat >/etc/ssl/certs/test-ca.pem' <"$trust"
commands=$(block '## Set up a meeting server' | sed "s|apt-get install|& -y|; s|meeting setup|& --https-acme-url $acme --https-redirect-port 80|")
[ "$(wc -l <<<"$commands")" -le 3 ]
refused() { # refused FLAGS REASON: a first attempt, which the real commands then correct
	ssh root@paris-1 "! maille meeting setup typo.example.org $1 2>&1" | tee said
	grep -q "$2" said
}
ssh root@paris-1 "$(head -1 <<<"$commands") && mkdir -m 700 /etc/letsencrypt"
openssl req -x509 -newkey rsa:2048 -nodes -keyout - -subj /CN=typo.example.org 2>/dev/null | ssh root@paris-1 'cat >/etc/letsencrypt/both.pem'
refused '--https-cert /etc/letsencrypt/both.pem --https-key /etc/letsencrypt/both.pem' 'cannot read /etc/letsencrypt'
refused '--https-acme-url https://127.0.0.1:1/directory' 'browsers cannot use the server'
ssh root@paris-1 "set -ex; $commands" | tee said
awk '/^(Host|Guest) link:/ { print $3 }' said >&"${browsers[1]}"
meeting
link=$(awk '/^Guest link:/ { print $3 }' said)
ssh root@paris-1 'set -e; maille cluster snapshot save saved; systemctl stop maille; maille cluster snapshot restore -c /etc/maille/node.yaml --yes saved' | tee said
ssh root@paris-1 "set -e; $(sed -n 's/^Start this node first: *//p' said); maille meeting list; maille meeting revoke $link; ! find /var/lib/maille -user root | grep ."
all 'dpkg -i maille_*.deb' >/dev/null # purge expects the package on every machine
purge

title "dpkg -i, and what the messages say"
all 'dpkg -i maille_*.deb' | tee installed
obey "$(sed -n 's/^maille: for a new mesh: *//p' installed | head -1)"
enrol "${!names[@]}"
serving

purge

title "the released version by hand"
copy "$dir"/released/bin/maille_*.deb
all 'dpkg -i maille_0.1.0_*.deb'
for at in "${!names[@]}"; do
	eval "$(block '### Manual enrolment' | sed "s/192.0.2.10/${names[$at]}/; s/paris-1/$at/g; s/paris/${at%-1}/g")"
done
serving

title "upgrade"
eval "$(block '## Upgrade')"
serving
all 'dpkg-query --show maille; readlink /proc/$(systemctl show --property MainPID --value maille)/exe; systemctl stop maille' | tee said
[ "$(grep -c '0\.2\.0$' said)" = 3 ] && [ "$(grep -cx '/usr/bin/maille' said)" = 3 ]
echo "install-test: installed and upgraded a mesh of three machines"
