package main

import (
	"os"
	"strings"
	"testing"
)

func TestPlotsAreCurrent(t *testing.T) {
	images, err := drawAll("..")
	if err != nil {
		t.Fatal(err)
	}
	for path, want := range images {
		if got, _ := os.ReadFile(path); string(got) != want {
			t.Errorf("%s does not match its table in RESULTS.md; run: go run ./bench/published", path)
		}
	}
}

const examplePage = `![Gap](gap.svg)

| Fault | Runs | Seconds |
|---|---|---|
| loss < 5% | 3 | 0.50 (0.1–0.9) |
| hang | 1 | 2 |
`

func TestBarsShowTheirColumn(t *testing.T) {
	c, err := readChart(examplePage, "gap.svg", []string{"Seconds"})
	if err != nil {
		t.Fatal(err)
	}
	rest := c.svg()
	for _, want := range []string{">Gap<", ">Seconds<", ">loss &lt; 5%<", `width="115"`, ">0.50<", ">hang<", `width="460"`, ">2<"} {
		var found bool
		if _, rest, found = strings.Cut(rest, want); !found {
			t.Fatalf("%s is missing or out of order in:\n%s", want, c.svg())
		}
	}
}

func TestUnusableTables(t *testing.T) {
	for _, c := range []struct{ from, to, want string }{
		{"\n\n", "\n\nText.\n\n", "directly above a table"},
		{"Seconds", "Time", `no column "Seconds"`},
		{"| 1 | 2 |", "| 1 |", `row "hang" has no column`},
		{"| 2 |", "| 2 ms |", "not a plain number"},
	} {
		_, err := readChart(strings.Replace(examplePage, c.from, c.to, 1), "gap.svg", []string{"Seconds"})
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("with %q: got %v, want %q", c.to, err, c.want)
		}
	}
}
