#!/bin/sh
# Tests the rolling upgrade of three nodes from a released version to this tree:
#   sh deploy/upgrade-test.sh [COMMIT]
# 1. bench/upgrade checks that an upgrade and a rollback lose no data, call, recording or webhook, and that each
#    release finishes the other's recordings. It needs Linux and ffmpeg.
# 2. The scenario "upgrade" measures the media gaps of 30 participants during an upgrade and a rollback. It needs root
#    or user namespaces, and writes a report to bench/out/upgrade.
# 3. bench/e2e/upgrade checks that the pages load whichever node answers each request. It needs root, Chromium and
#    Firefox, and only runs without COMMIT, because this tree has archived the files of the last release.
# Together they take 12 minutes.
set -eu
cd "$(dirname "$0")/.."

old=$(mktemp -d)
trap 'rm -rf "$old"' EXIT
trap 'exit 1' INT TERM
sh deploy/build-released.sh "$old/maille" "$@"
make --no-print-directory build

go test ./bench/upgrade -count=1 -timeout=20m -v -older "$old/maille" -newer "$PWD/bin/maille"

code=0
bin/maille bench run upgrade --older "$old/maille" --out bench/out/upgrade || code=$?
case $code in
0) ;;
4) echo "upgrade-test: no participants or rooms were lost; the timings are unreliable because this machine is busy" ;;
*) exit $code ;;
esac

[ $# = 0 ] || exit 0
# A stand-in for the next release has another version, and another hash for each script and style sheet.
replacements=
for bundle in "$PWD"/node/web/assets/bundles/*.js "$PWD"/node/web/assets/bundles/*.css; do
	copy=$old/$(basename "$bundle")
	{ cat "$bundle"; echo '/* the next release */'; } >"$copy"
	replacements="$replacements${replacements:+,} \"$bundle\": \"$copy\""
done
echo "{\"Replace\": {$replacements}}" >"$old/overlay.json"
go build -overlay "$old/overlay.json" -ldflags '-X maille/node/util/version.linkedVersion=v99.0.0' \
	-o "$old/next" ./cmd/maille
node bench/e2e/run.mjs upgrade --older "$old/maille" --newer "$old/next" --out bench/out/upgrade-pages
