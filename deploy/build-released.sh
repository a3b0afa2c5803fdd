#!/bin/sh
# Builds the last release, or another commit, from this repository's history:
#   sh deploy/build-released.sh OUTPUT [COMMIT]
set -eu
output=$(realpath -m "$1")
cd "$(dirname "$0")/.."
released=${2:-285643ef}

source=$(mktemp -d)
trap 'rm -rf "$source"' EXIT
trap 'exit 1' INT TERM
git archive "$released" | tar -x -C "$source"
cd "$source"
go build -o "$output" ./cmd/maille
