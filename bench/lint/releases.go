package lint

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// oldestRelease is the oldest release whose nodes, pages and load agents can run beside this tree's.
const oldestRelease = "v1.4.0"

// olderRelease matches the name of a release before oldestRelease, but not the version of a module.
var olderRelease = regexp.MustCompile(`(?:^|[^@/\w.-])(v(?:0\.[1-9]|1\.[0-3])\.0)\b`)

// mayNameOlderReleases lists path prefixes.
var mayNameOlderReleases = []string{
	// These read what an older release has stored.
	"node/auth/keys/successor.go", "node/document/vote.go", "node/egress/file/chunk.go", "node/egress/footage/",
	"node/egress/results.go", "node/egress/salvage.go", "node/egress/storage/disk.go", "node/egress/storage/offer.go",
	"node/files/expire.go", "node/files/index.go", "node/files/recording.go", "node/files/revise.go",
	"node/minutes/drafting/evidence.go", "node/minutes/summarise.go", "node/store/legacy/",
	"node/transcripts/transcript/transcript.go", "proto/files/", "proto/mesh/record.proto", "proto/transcribe/",
	// This is installed in the speech engine's directory, and outlasts the release that has installed it.
	"node/subtitles/engine/python/worker.py",
	// This names its packages after arbitrary versions.
	"deploy/install-test.sh",
}

// OlderReleases reports source code, except tests, that names a release before oldestRelease.
func OlderReleases(files []Source) (out []string) {
	for _, f := range files {
		allowed := slices.ContainsFunc(mayNameOlderReleases, func(prefix string) bool { return strings.HasPrefix(f.Path, prefix) })
		if allowed || f.Generated() || strings.HasSuffix(f.Path, "_test.go") || strings.HasSuffix(f.Path, ".test.mjs") {
			continue
		}
		for i, line := range strings.Split(f.Text, "\n") {
			if m := olderRelease.FindStringSubmatch(line); m != nil {
				out = append(out, fmt.Sprintf("%s:%d: names %s: delete code for programs before %s, or give today's reason for it",
					f.Path, i+1, m[1], oldestRelease))
			}
		}
	}
	return out
}
