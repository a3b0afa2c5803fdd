package lint

import (
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// documentedSymbol matches the first cell of a row in the table of docs/embed.md.
var documentedSymbol = regexp.MustCompile("(?m)^\\| `([\\w.]+)` \\|")

func TestReleasedAPI(t *testing.T) {
	current, err := API(root(t))
	if err != nil {
		t.Fatal(err)
	}
	record, err := os.ReadFile("testdata/api.txt")
	released := strings.Split(strings.TrimSpace(string(record)), "\n")
	report(t, APIBreaks(released, current), err)

	page, err := os.ReadFile(filepath.Join(root(t), "docs/embed.md"))
	var recorded, documented []string
	for _, line := range released {
		recorded = append(recorded, path.Base(strings.Fields(line)[0]))
	}
	for _, row := range documentedSymbol.FindAllSubmatch(page, -1) {
		documented = append(documented, string(row[1]))
	}
	slices.Sort(recorded)
	if slices.Sort(documented); err != nil || !slices.Equal(recorded, documented) {
		t.Errorf("testdata/api.txt has %v, but docs/embed.md has %v: %v", recorded, documented, err)
	}

	expect(t, APIBreaks([]string{"p.Kept func()", "p.Gone func()", "p.Changed func()"}, []string{"p.Kept func()", "p.Changed func(int)", "p.New func()"}),
		"p.Gone func(): removed", "p.Changed func(): removed")
}
