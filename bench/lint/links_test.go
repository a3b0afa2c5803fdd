package lint

import (
	"os"
	"path/filepath"
	"testing"
)

func TestLinks(t *testing.T) {
	pages, err := Pages(root(t))
	if len(pages) < 10 {
		t.Errorf("found only %d pages", len(pages))
	}
	report(t, Links(pages, func(path string) bool {
		_, err := os.Stat(filepath.Join(root(t), path))
		return err == nil
	}), err)
	referrers, err := Referrers(root(t))
	if len(References(nil, referrers)) < 10 {
		t.Error("found almost no mentions of pages")
	}
	report(t, References(pages, referrers), err)
}

func TestReferencesDetectsMistakes(t *testing.T) {
	pages := []Source{{Path: "README.md", Text: "# Top"}, {Path: "docs/a.md", Text: "## Add nodes"}}
	expect(t, References(pages, []Source{
		{Path: "good.go", Text: `docs/a.md, "../../docs/a.md#add-nodes" a.md#add-nodes README.md#top minutes.md out/x.md https://example.org/docs/x.md#y`},
		{Path: "page.js", Text: "// See docs/b.md."},
		{Path: "heading.yaml", Text: "runbook: docs/a.md#add"},
		{Path: "bare.go", Text: "a.md#nodes"},
		{Path: "installed.service", Text: "file:///usr/share/doc/maille/b.md"},
	}), "page.js", "heading.yaml", "bare.go", "installed.service")
}

func TestLinksDetectsMistakes(t *testing.T) {
	files := map[string]bool{"README.md": true, "docs/a.md": true, "docs/lost.md": true, "cmd": true}
	expect(t, Links([]Source{
		{Path: "README.md", Text: "# Top\n[a](docs/a.md#what-it-costs-v2) [b](docs/b.md) [c](docs/a.md#what) [d](#top) [e](cmd) [f](https://example.org/x)\n"},
		{Path: "docs/a.md", Text: "## What it costs, `v2`?\n[top](../README.md#top)\n```sh\n# what\necho [x](y)\n```\n"},
		{Path: "docs/lost.md", Text: "[me](#me)\n# Me\n[t](titled.md \"title\") <img alt=\"\" src=\"plot.svg\">\n[r]: defined.md\n"},
	}, func(path string) bool { return files[path] }),
		"docs/b.md, which does not exist", "docs/a.md has no such heading", "docs/lost.md: no page links to it", "titled.md", "plot.svg", "defined.md")
}
