// Package version defines maille's semantic version, and identifies the commit that a program was built from.
package version

import (
	"fmt"
	"runtime/debug"
	"time"
)

// Release is the latest numbered release. Raise it, and the Helm chart's appVersion, in the commit that gets the tag of
// the same name.
const Release = "v1.4.0"

// deploy/release sets these with the linker's -X flag.
var linkedVersion, linkedCommit string

// Build identifies a program.
type Build struct {
	// Version is a semantic version with a leading v.
	Version string
	// Commit is the full hash, or empty if it is unknown.
	Commit string
}

// Checkout is the state of the source tree.
type Checkout struct {
	Commit   string
	Time     time.Time // of the commit
	Tagged   bool      // the commit has the tag Release
	Modified bool      // there are uncommitted changes
}

// Build returns the identity of a program built from c. Between releases, the version has build metadata: the commit's
// time, by which dpkg and rpm order packages, and its hash, by which maille status tells nodes' versions apart.
func (c Checkout) Build() Build {
	b := Build{Version: Release, Commit: c.Commit}
	if c.Commit == "" || c.Tagged && !c.Modified {
		return b
	}
	b.Version += fmt.Sprintf("+%s.%.8s", c.Time.UTC().Format("20060102150405"), c.Commit)
	if c.Modified {
		b.Version += ".dirty"
	}
	return b
}

// Current returns the identity of the running program.
func Current() Build {
	if linkedVersion != "" {
		return Build{Version: linkedVersion, Commit: linkedCommit}
	}
	info, _ := debug.ReadBuildInfo()
	return recorded(info).Build()
}

// recorded returns the checkout that go build recorded. In a program that embeds maille, the record describes another
// repository, and is ignored.
func recorded(info *debug.BuildInfo) (c Checkout) {
	if info == nil || info.Main.Path != "maille" {
		return c
	}
	c.Tagged = info.Main.Version == Release
	for _, s := range info.Settings {
		switch s.Key {
		case "vcs.revision":
			c.Commit = s.Value
		case "vcs.time":
			c.Time, _ = time.Parse(time.RFC3339, s.Value)
		case "vcs.modified":
			c.Modified = s.Value == "true"
		}
	}
	return c
}
