package lint

import (
	"flag"
	"os"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "rewrite testdata/api.txt from the working tree; do this for a release")

func TestReleasedAPI(t *testing.T) {
	const golden = "testdata/api.txt"
	current, err := API(root(t))
	if err != nil {
		t.Fatal(err)
	}
	if *update {
		report(t, nil, os.WriteFile(golden, []byte(strings.Join(current, "\n")+"\n"), 0o644))
	}
	released, err := os.ReadFile(golden)
	report(t, APIBreaks(strings.Split(strings.TrimSpace(string(released)), "\n"), current), err)

	expect(t, APIBreaks([]string{"p.Kept func()", "p.Gone func()", "p.Changed func()"}, []string{"p.Kept func()", "p.Changed func(int)", "p.New func()"}),
		"p.Gone func(): removed", "p.Changed func(): removed")
}
