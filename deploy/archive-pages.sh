#!/bin/sh
# Archives the pages' files of a release, which later releases serve during a rolling upgrade:
#   sh deploy/archive-pages.sh VERSION [COMMIT]
# The same commit always gives the same archive.
set -eu
cd "$(dirname "$0")/.."
version=$1
commit=${2:-HEAD}

tar=$(mktemp)
trap 'rm -f "$tar"' EXIT
git -c tar.umask=022 archive --format=tar --output "$tar" "$commit" -- node/web/assets/bundles ':!*.sha256'
gzip -9n <"$tar" >"node/web/assets/archive/$version.tar.gz"
