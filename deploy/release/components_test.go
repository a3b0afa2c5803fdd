package main

import (
	"slices"
	"strings"
	"testing"
)

// mit is as much of the MIT licence as identifies it.
const mit = "Permission is hereby granted, free of charge, to any person to deal in the Software without restriction."

// linked returns the components of a program that imports the directory a/b of a module with these files.
func linked(t *testing.T, files map[string]string) ([]component, error) {
	t.Helper()
	files["a/b/license.go"] = "package b"
	m := &goModule{Path: "example.org/m", Version: "v1.0.0", Dir: tree(t, files)}
	return linkedModules([]goPackage{{ImportPath: "fmt"}, {ImportPath: "example.org/m/a/b", Module: m}})
}

func TestNoticesHaveFullTexts(t *testing.T) {
	apache := read(t, root+"/LICENSE")
	components, err := linked(t, map[string]string{"LICENSE": apache, "NOTICE.txt": "A credit.", "a/COPYING": mit, "unused/LICENSE": "Proprietary."})
	must(t, err)
	if len(components) != 1 || !slices.Equal(components[0].licences, []string{"Apache-2.0", "MIT"}) {
		t.Fatalf("got %v", components)
	}
	for _, want := range []string{"example.org/m v1.0.0", apache, mit, "A credit."} {
		if strings.Count(string(notices(components).data), strings.TrimSpace(want)) != 1 {
			t.Errorf("the notices do not contain %.60q once", want)
		}
	}
}

func TestUnknownLicenceFails(t *testing.T) {
	for name, files := range map[string]map[string]string{
		"no licence":        {"NOTICE": "A credit."},
		"unknown text":      {"LICENSE": "All rights reserved."},
		"in a subdirectory": {"LICENSE": mit, "a/b/LICENSE.md": "All rights reserved."},
		"in LICENSES":       {"LICENSE": mit, "LICENSES/Other.txt": "All rights reserved."},
		"added restriction": {"LICENSE": mit + "\nSubject to the Commons\nClause."},
	} {
		if _, err := linked(t, files); err == nil || !strings.Contains(err.Error(), "example.org/m/a/b") {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestEmbeddedAssets(t *testing.T) {
	prompts := goPackage{
		ImportPath: "maille/node/sip/prompts", Dir: root + "/node/sip/prompts", Module: &goModule{Main: true},
		EmbedFiles: []string{"en/bye.opus"},
	}
	components, err := embeddedAssets([]goPackage{prompts})
	must(t, err)
	if len(components) != 1 || !strings.Contains(string(notices(components).data), strings.TrimSpace(read(t, prompts.Dir+"/CREDITS.md"))) {
		t.Error("the notices lack the credits of the phone prompts")
	}
	prompts.EmbedFiles = append(prompts.EmbedFiles, "vendor/chart.js")
	if _, err := embeddedAssets([]goPackage{prompts}); err == nil {
		t.Error("a directory of unknown origin is accepted")
	}
}

// An unlisted directory would otherwise only fail when a package is built.
func TestProgramEmbedsOnlyKnownAssets(t *testing.T) {
	pkgs, err := platform{os: "linux", arch: "amd64"}.list("maille/cmd/maille")
	must(t, err)
	_, err = embeddedAssets(pkgs)
	must(t, err)
}
