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
	files := map[string]bool{"README.md": true, "docs/a.md": true, "docs/lost.md": true, "cmd": true}
	expect(t, Links([]Source{
		{Path: "README.md", Text: "# Top\n[a](docs/a.md#what-it-costs-v2) [b](docs/b.md) [c](docs/a.md#what) [d](#top) [e](cmd) [f](https://example.org/x)\n"},
		{Path: "docs/a.md", Text: "## What it costs, `v2`?\n[top](../README.md#top)\n```sh\n# what\necho [x](y)\n```\n"},
		{Path: "docs/lost.md", Text: "[me](#me)\n# Me\n"},
	}, func(path string) bool { return files[path] }),
		"docs/b.md, which does not exist", "docs/a.md has no such heading", "docs/lost.md: no page links to it")
}
