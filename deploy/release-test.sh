#!/bin/bash
# Builds the release of HEAD in two clones and compares the checksums, verifies the signature of the first, inspects
# every archive and package, and holds a meeting on the unpacked deb, on a clone's own build, and on the program of
# docs/embed.md:
#   make release-test
# It needs Linux with dpkg, rpm, cpio, jq, unzip, curl, GnuPG and python3-venv, and installs nothing on the system.
# PLATFORMS selects platforms, and must include this machine's. The second build starts with an empty build cache, which
# costs minutes for each platform; with WARM=1 it only links and packs again.
set -euo pipefail
shopt -s nullglob
cd "$(dirname "$0")/.."
fail() { echo "release-test: $*" >&2; exit 1; }
title() { printf '\n=== %s\n' "$*"; }
for program in dpkg-deb rpm rpm2cpio cpio jq unzip curl python3 gpg gpg-agent gpgv; do
	command -v $program >/dev/null || fail "$program is not installed"
done

[ ! -e /etc/maille/certs ] || fail "this machine belongs to a mesh, whose certificates in /etc/maille/certs the test nodes would use"

validator=${XDG_CACHE_HOME:-$HOME/.cache}/maille/cyclonedx-11.12.0
if [ ! -e "$validator/installed" ]; then
	python3 -m venv --clear "$validator"
	"$validator/bin/pip" install -q --no-compile --disable-pip-version-check cyclonedx-python-lib==11.14.0 jsonschema==4.26.0
	touch "$validator/installed"
fi

dir=$(mktemp -d) commit=$(git rev-parse HEAD) origin=file://$PWD arch=$(go env GOHOSTARCH) node=
export GNUPGHOME=$dir/gnupg
trap '[ -z "$node" ] || kill "$node" || true; gpgconf --kill gpg-agent || true; rm -rf "$dir"' EXIT
cd "$dir"

mkdir -m 700 "$GNUPGHOME"
key=$(gpg --batch --quiet --status-fd 1 --passphrase '' --quick-generate-key release-test ed25519 sign 1d |
	awk '$2 == "KEY_CREATED" { print $4 }')

title "two builds"
clone() { git -c advice.detachedHead=false clone --quiet --depth 1 "$origin" "$1"; }
second="another place/source" cache=$dir/cache
[ -z "${WARM:-}" ] || cache=$(go env GOCACHE)
umask 022
clone maille
(umask 077 && clone "$second")
TZ=UTC0 make --silent -C maille release SIGNING_KEY="$key"
(umask 077 && TZ=NPT-5:45 GOCACHE=$cache GOFLAGS=-tags=netgo make --silent -C "$second" release SIGNING_KEY=) |
	tee second.log
grep -q UNSIGNED second.log || fail "a release without a key does not say that it is unsigned"
release=$dir/maille/bin/release
diff "$release/SHA256SUMS" "$second/bin/release/SHA256SUMS" || fail "the builds differ"
(cd "$release" && sha256sum --check --quiet SHA256SUMS && cat SHA256SUMS)

title "signature"
gpg --export "$key" >"$release/publisher.gpg"
verify=$(awk '/^```$/ && code { exit } code; /^```sh$/ { code = 1 }' maille/docs/releases.md)
[[ $verify == gpgv* ]] || fail "the first commands in docs/releases.md do not verify a release"
(cd "$release" && sh -c "$verify") || fail "the manual's commands reject the release"

title "contents"
inspect() { # inspect BINARY DIRECTORY-OF-THE-MANUAL
	local sbom=$2/sbom.cdx.json
	[ -x "$1" ] && [ -s "$2/mesh.md" ] || fail "the binary or the manual is missing"
	go version -m "$1" | awk '$1 == "dep" { print $2, $3, $4 }' | sort >linked
	jq -r '.components[] | select(.properties) | "\(.name) \(.version) \(.properties[0].value)"' "$sbom" | sort | diff linked - ||
		fail "the SBOM does not list the linked modules"
	echo "$(jq -r '.metadata.component.hashes[0].content' "$sbom")  $1" | sha256sum --check --quiet
	[ "$(cut -d' ' -f1,2 linked | grep -cxFf - "$2/THIRD_PARTY_NOTICES.txt")" = "$(wc -l <linked)" ] || fail "the notices lack a module"
	"$validator/bin/python" -c 'import sys
from cyclonedx.schema import SchemaVersion
from cyclonedx.validation.json import JsonStrictValidator
sys.exit(JsonStrictValidator(SchemaVersion.V1_6).validate_str(sys.stdin.read()))' <"$sbom"
	if grep -rlF -e "$dir" -e "$(go env GOMODCACHE)" "$1" "$2"; then fail "these files contain a path of this machine"; fi
}
for file in "$release"/maille*; do
	to=unpacked/${file##*/}
	mkdir -p "$to"
	case $file in
	*.tar.gz) tar -xf "$file" -C "$to" ;;
	*.zip) unzip -q "$file" -d "$to" ;;
	*.deb) dpkg-deb --extract "$file" "$to" ;;
	*.rpm)
		rpm --dbpath "$dir/rpmdb" --checksig --quiet "$file"
		rpm2cpio "$file" | cpio --quiet -id --no-absolute-filenames -D "$to" 2>/dev/null
		;;
	esac
	case $file in
	*.tar.gz) inspect "$to"/*/maille "$to"/* ;;
	*.zip) inspect "$to"/*/maille.exe "$to"/* ;;
	*) inspect "$to/usr/bin/maille" "$to/usr/share/doc/maille" ;;
	esac
	echo "${file##*/}: the SBOM is valid; it and the notices list the binary's $(wc -l <linked) modules"
done
maille=$(echo "$dir"/unpacked/*_"$arch".deb/usr/bin/maille)
[ -n "$maille" ] || fail "PLATFORMS must include linux/$arch"
"$maille" version
[ "$("$maille" version --json | jq -r .commit)" = "$commit" ] || fail "the package reports another commit"

meeting() { # meeting COMMAND...: runs a server in a new directory, with two publishers and a subscriber
	local secret code=0
	secret=$(head -c 32 /dev/urandom | sha256sum | cut -c1-64)
	cd "$(mktemp -d -p "$dir")"
	cat >node.yaml <<-END
		bind: 127.0.0.1
		advertise: 127.0.0.1
		admin: 127.0.0.1:27789
		data_dir: data
		drain_s: 0
		keys: {test: $secret}
		ports: {signal: 27880, ice_tcp: 27881, media_udp: 27882, link: 27883, cluster: 27884, gossip: 27946}
	END
	echo '{ramp: 1s, duration: 5s, regions: [{name: here, people: 3, cameras: 2, microphones: 2}]}' >meeting.yaml
	"$@" >node.log 2>&1 &
	node=$!
	curl -fs --retry 60 --retry-delay 1 --retry-all-errors -o /dev/null http://127.0.0.1:27789/readyz || fail "the node is not ready: $(cat node.log)"
	"$maille" bench run meeting.yaml --target ws://127.0.0.1:27880 --api-key test --api-secret "$secret" \
		--slo 'joined>=100%,loss<5%' --out result >bench.log 2>&1 || code=$?
	[ $code = 0 ] || [ $code = 4 ] || fail "$(cat bench.log node.log)" # 4: the machine is too busy for reliable timings
	jq -c '{participants, sound, video}' result/summary.json
	jq -e '.participants.joined == 3 and .sound.received > 0 and .video.received > 0' result/summary.json >/dev/null || fail "no media arrived"
	kill "$node"
	wait "$node" || fail "the node did not stop cleanly: $(cat node.log)"
	node=
	cd "$dir"
}

title "a meeting on the package"
meeting "$maille" serve -c node.yaml

# With the release's settings, the remaining builds reuse its compiled packages.
export CGO_ENABLED=0 GOFLAGS="-trimpath -pgo=$dir/maille/cmd/maille/node.pgo"

title "a meeting on a clone"
make --silent -C maille build
diff <(maille/bin/maille version) <("$maille" version)
meeting "$dir/maille/bin/maille" serve -c node.yaml

title "a meeting on an embedded node"
awk '/^```$/ { exit } code; /^```sh$/ { code = 1 }' maille/docs/embed.md | bash -e
meeting "$dir/app/app"
echo "release-test: passed"
