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
	"node/store/legacy/",
	// This names its packages after arbitrary versions.
	"deploy/install-test.sh",
	// These still have code for older nodes. Remove each entry with that code.
	"bench/lint/imports.go", "node/auth/keys/", "node/cluster/", "node/egress/", "node/feature/", "node/files/",
	"node/meet/attachments/", "node/meet/chat/", "node/meet/recordings/", "node/store/", "node/transcribe/",
	"node/webhook/", "placement/", "proto/files/", "proto/mesh/record.proto", "proto/transcribe/",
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
