package lint

import (
	"fmt"
	"path"
	"regexp"
	"strings"
)

var (
	heading = regexp.MustCompile(`(?m)^#+ (.+)$`)
	fenced  = regexp.MustCompile("(?ms)^```.*?^```")
	link    = regexp.MustCompile(`\]\(([^)\s]+)\)`)
	// unslugged matches the characters that code hosting sites omit from a heading's anchor.
	unslugged = regexp.MustCompile(`[^\p{L}\p{N}_ -]`)
)

// Links reports Markdown links to files or headings that do not exist in this repository, and pages in docs that no
// other page links to. exists reports whether a file or directory exists.
func Links(pages []Source, exists func(path string) bool) []string {
	headings := make(map[string]bool) // "docs/page.md#heading"
	for _, p := range pages {
		headings[p.Path+"#"] = true
		for _, h := range heading.FindAllStringSubmatch(fenced.ReplaceAllString(p.Text, ""), -1) {
			headings[p.Path+"#"+strings.ReplaceAll(unslugged.ReplaceAllString(strings.ToLower(h[1]), ""), " ", "-")] = true
		}
	}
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
