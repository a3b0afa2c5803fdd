package lint

import (
	"cmp"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"
)

var (
	heading = regexp.MustCompile(`(?m)^#+ (.+)$`)
	fenced  = regexp.MustCompile("(?ms)^ *```.*?^ *```")
	// link captures the target of an inline link or image, of a link reference definition, or of an HTML element.
	link = regexp.MustCompile(`(?m)(?:\]\(|^\[[^\]^]+\]: +|<(?:a|img) [^>]*\b(?:href|src)=")([^)\s"]+)`)
	// mention captures the path and the anchor of a Markdown file that is named in other text.
	mention = regexp.MustCompile(`([\w./-]*\w\.md)\b(?:#([\w-]+))?`)
	// unslugged matches the characters that code hosting sites omit from a heading's anchor.
	unslugged = regexp.MustCompile(`[^\p{L}\p{N}_ -]`)
)

// installedManual is where the packages install the docs directory.
const installedManual = "/usr/share/doc/maille/"

// otherReferrers lists the extensions, or else the names, of the files besides source code that can mention a page.
var otherReferrers = []string{".yaml", ".yml", ".tpl", ".json", ".py", ".txt", ".conf", ".service", "Makefile", "Dockerfile", "Caddyfile"}

// Links reports Markdown links to files or headings that do not exist in this repository, and pages in docs that no
// other page links to. exists reports whether a file or directory exists.
func Links(pages []Source, exists func(path string) bool) []string {
	headings := anchors(pages)
	var out []string
	linked := make(map[string]bool)
	for _, p := range pages {
		for _, l := range link.FindAllStringSubmatch(fenced.ReplaceAllString(p.Text, ""), -1) {
			if strings.Contains(l[1], "://") || strings.HasPrefix(l[1], "mailto:") {
				continue
			}
			file, anchor, _ := strings.Cut(l[1], "#")
			to := p.Path
			if file != "" {
				to = path.Join(path.Dir(p.Path), file)
			}
			linked[to] = linked[to] || to != p.Path
			if !exists(to) {
				out = append(out, fmt.Sprintf("%s: links to %s, which does not exist", p.Path, to))
			} else if anchor != "" && !headings[to+"#"+anchor] {
				out = append(out, fmt.Sprintf("%s: links to #%s, and %s has no such heading", p.Path, anchor, to))
			}
		}
	}
	for _, p := range pages {
		if path.Dir(p.Path) == "docs" && !linked[p.Path] {
			out = append(out, p.Path+": no page links to it, so readers cannot find it; add it to the table in README.md")
		}
	}
	return out
}

// anchors returns the set of "docs/page.md#heading" for all headings, and of "docs/page.md#" for all pages.
func anchors(pages []Source) map[string]bool {
	set := make(map[string]bool)
	for _, p := range pages {
		set[p.Path+"#"] = true
		for _, h := range heading.FindAllStringSubmatch(fenced.ReplaceAllString(p.Text, ""), -1) {
			set[p.Path+"#"+strings.ReplaceAll(unslugged.ReplaceAllString(strings.ToLower(h[1]), ""), " ", "-")] = true
		}
	}
	return set
}

// Referrers reads the code, scripts and configuration files below root. It omits this package, whose examples name
// pages that do not exist.
func Referrers(root string) ([]Source, error) {
	return read(root, func(file string) bool {
		ext := path.Ext(file)
		return path.Dir(file) != "bench/lint" && (sourceExtensions[ext] || slices.Contains(otherReferrers, cmp.Or(ext, path.Base(file))))
	})
}

// References reports the pages and headings that files mention but that do not exist. A mention is a path from the
// repository root, the installed path of a manual page, or a page's file name with an anchor. Any other name of a
// Markdown file may be data, such as a meeting's minutes.
func References(pages, files []Source) (out []string) {
	headings := anchors(pages)
	for _, f := range files {
		for line := range strings.Lines(f.Text) {
			if !strings.Contains(line, ".md") { // much faster than the regular expression
				continue
			}
			for _, m := range mention.FindAllStringSubmatch(line, -1) {
				page, anchor := strings.TrimLeft(strings.Replace(m[1], installedManual, "docs/", 1), "./"), m[2]
				top, _, hasDir := strings.Cut(page, "/")
				ours := topLevel[top] != "" || !hasDir && anchor != ""
				if ours && !headings[page+"#"+anchor] && !headings["docs/"+page+"#"+anchor] {
					out = append(out, fmt.Sprintf("%s: mentions %s, which does not exist", f.Path, m[0]))
				}
			}
		}
	}
	return out
}
