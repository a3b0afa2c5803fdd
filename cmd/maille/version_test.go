package main

import (
	"strings"
	"testing"

	"maille/node/util/version"
)

func TestVersion(t *testing.T) {
	out, err := run("version")
	if err != nil || !strings.HasPrefix(out, "maille "+version.Release) || !strings.Contains(out, " (commit ") {
		t.Errorf("%q, %v", out, err)
	}
	out, err = run("version", "--json")
	if err != nil || !strings.Contains(out, `"version":"`+version.Release) || !strings.Contains(out, `"commit":"`) || !strings.Contains(out, `"arch":"`) {
		t.Errorf("%q, %v", out, err)
	}
}
