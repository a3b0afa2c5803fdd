# shellcheck shell=bash
# What .ci/run and .ci/acceptance share: steps with a timeout, and the installation of tools. Source it in the repository root.
set -euo pipefail

PATH=$PATH:/usr/sbin:/sbin # ip, tc and nft
# Without -trimpath, the build cache depends on the directory, and every fresh clone starts cold. Tests always run.
GOFLAGS="$(go env GOFLAGS) -trimpath -count=1"
export GOFLAGS
# By default, the binary reuses what go test has compiled. A PGO build would compile it all again.
export BUILDFLAGS=${BUILDFLAGS:-}

section() { printf '\n=== %s  (%d s so far)\n' "$1" $SECONDS; }

# Each step leads its own process group (set -m), so whatever it leaves behind ends with it.
set -m
step_pid=
end_step() {
	[ -z "$step_pid" ] || kill -KILL -- "-$step_pid" 2>/dev/null || true
	step_pid=
}
finish() {
	local rc=$?
	end_step
	printf '\n=== %s after %d s\n' "$([ $rc = 0 ] && echo PASSED || echo "FAILED ($rc)")" $SECONDS
	[ $rc = 0 ] || [ ! -d bench/out ] || echo "artefacts: $PWD/bench/out"
	exit $rc
}
trap finish EXIT
trap 'exit 130' INT
trap 'exit 143' TERM

# The timeouts only catch a hang. They allow for empty caches on a machine that is several times slower than usual.
step() { # step NAME SECONDS COMMAND...
	section "$1"
	local limit=$2 rc=0
	shift 2
	echo "\$ $*"
	timeout --foreground "$limit" "$@" </dev/null &
	step_pid=$!
	wait "$step_pid" || rc=$?
	end_step
	[ $rc != 124 ] || echo "timed out after $limit s"
	return $rc
}

background_pids=() background_logs=()
in_background() { # in_background COMMAND...: runs beside the following steps, until await_background
	local log
	log=$(mktemp)
	("$@") >"$log" 2>&1 </dev/null &
	background_pids+=($!) background_logs+=("$log")
}

await_background() { # prints the output of these commands, and fails if one has failed
	local pid rc=0
	for pid in "${background_pids[@]}"; do wait "$pid" || rc=$?; done
	cat "${background_logs[@]}"
	rm "${background_logs[@]}"
	background_pids=() background_logs=()
	return $rc
}

debian() { # debian PACKAGE...: installs those that are missing
	local package missing=() as_root=()
	for package; do
		[ "$(dpkg-query -Wf '${db:Status-Status}' "$package" 2>/dev/null)" = installed ] || missing+=("$package")
	done
	[ ${#missing[@]} -gt 0 ] || return 0
	[ "$(id -u)" = 0 ] || as_root=(sudo)
	step "install: apt-get update" 300 "${as_root[@]}" apt-get update -q
	step "install: ${missing[*]}" 900 "${as_root[@]}" env DEBIAN_FRONTEND=noninteractive \
		apt-get install -qy --no-install-recommends "${missing[@]}"
}

conda() { # conda PACKAGE VERSION: installs it from conda-forge, and sets bin to the directory of its programs
	local at=${XDG_CACHE_HOME:-$HOME/.cache}/maille/$1-$2
	bin=$at/bin
	[ ! -e "$at/installed" ] || return 0
	command -v micromamba >/dev/null || {
		echo "micromamba is missing: it installs $1 $2 from conda-forge"
		exit 1
	}
	rm -rf "$at" # of an installation that was interrupted
	step "install: $1 $2" 600 micromamba create -qy -p "$at" --override-channels -c conda-forge "$1=$2"
	touch "$at/installed"
}

# The browsers, the emulated network, and ffmpeg for cameras and recordings.
browser_packages=(chromium firefox-esr iproute2 nftables conntrack ffmpeg)

browser_cases() { # browser_cases GROUP: see bench/e2e/lib/groups.mjs
	debian "${browser_packages[@]}"
	step "browsers: $1" 3600 make e2e ARGS="--group $1 --out bench/out/e2e-$1"
}
