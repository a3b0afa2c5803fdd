// Package docs embeds the manual for use outside the repository: in maille help and in the release packages.
package docs

import (
	"bytes"
	"embed"
	"regexp"
	"strings"
)

//go:embed *.md
var files embed.FS

var (
	// hidden matches what a terminal should not show: images, and HTML comments on a line of their own or within one.
	hidden = regexp.MustCompile(`(?m)^!\[.*\n+|^<!--.*-->\n+| <!--.*?-->`)
	// fileLink matches links to files, but not links to URLs or to headings on the same page.
	fileLink = regexp.MustCompile(`\[([^\]]+)\]\(([\w./-]+)(?:#[^)]*)?\)`)
)

// Names returns the names of the pages, such as "app" for app.md.
func Names() (out []string) {
	pages, _ := files.ReadDir(".") // cannot fail for embedded files
	for _, p := range pages {
		out = append(out, strings.TrimSuffix(p.Name(), ".md"))
	}
	return out
}

// Title returns the first heading of a page.
func Title(name string) string {
	b, _ := files.ReadFile(name + ".md")
	line, _, _ := bytes.Cut(b, []byte("\n"))
	return strings.TrimPrefix(string(line), "# ")
}

// Page returns a page without its images and comments. For each link to a file, it calls link with the link's text and its
// path relative to this directory. The result replaces the link, unless it is empty.
func Page(name string, link func(text, file string) string) string {
	b, _ := files.ReadFile(name + ".md")
	return fileLink.ReplaceAllStringFunc(hidden.ReplaceAllString(string(b), ""), func(found string) string {
		m := fileLink.FindStringSubmatch(found)
		if replacement := link(m[1], m[2]); replacement != "" {
			return replacement
		}
		return found
	})
}
