#!/bin/sh
# Archives the pages' files of a release, which later releases serve during a rolling upgrade:
#   sh deploy/archive-pages.sh VERSION [COMMIT]
# The same commit always gives the same archive. The one of v1.3.0 comes from cf556a85.
set -eu
cd "$(dirname "$0")/.."
version=$1
commit=${2:-HEAD}

if [ "$version" = v1.3.0 ]; then
	# It has no bundles, and serves its sources.
	set -- 'node/*/page/*.js' 'node/*/page/*.css' 'node/web/page/texts' 'node/web/page/icon.svg'
else
	set -- node/web/assets/bundles ':!*.sha256'
fi
tar=$(mktemp)
trap 'rm -f "$tar"' EXIT
git -c tar.umask=022 archive --format=tar --output "$tar" "$commit" -- "$@"
gzip -9n <"$tar" >"node/web/assets/archive/$version.tar.gz"
