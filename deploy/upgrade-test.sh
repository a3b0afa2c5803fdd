#!/bin/sh
# Upgrades a mesh of three nodes with a meeting on it, one node at a time, from the released version to this tree,
# and then downgrades it. It prints for how long people missed something, and whether rooms were lost:
#   sh deploy/upgrade-test.sh [COMMIT]
# It takes 4 minutes, needs root or user namespaces, and writes a report to bench/out/upgrade.
set -eu
cd "$(dirname "$0")/.."
released=${1:-ec44f06}

old=$(mktemp -d)
trap 'git worktree remove --force "$old/tree" 2>/dev/null; rm -rf "$old"' EXIT
trap 'exit 1' INT TERM
git worktree add --quiet --detach "$old/tree" "$released"
(cd "$old/tree" && go build -trimpath -o "$old/maille" ./cmd/maille)
make --no-print-directory build

code=0
bin/maille bench run upgrade --older "$old/maille" --out bench/out/upgrade || code=$?
case $code in
0) ;;
3) echo "upgrade-test: skipped" ;;
4) echo "upgrade-test: no participants or rooms were lost; the timings are unreliable because this machine is busy" ;;
*) exit $code ;;
esac
