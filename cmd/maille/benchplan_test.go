package main

import (
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"testing"

	gocmp "github.com/google/go-cmp/cmp"

	"maille/bench/load/capacity"
	"maille/bench/load/report"
	"maille/bench/load/sizing"
)

// planExample matches a command and the block with its output.
var planExample = regexp.MustCompile("(?s)(```sh\nmaille (bench plan [^\n]+)\n```\n\n```text\n).*?```")

// TestPlanExamples checks the output in docs/capacity.md. Only that of a cluster lists the assumptions.
func TestPlanExamples(t *testing.T) {
	t.Parallel()
	if testing.Short() || runtime.GOARCH != "amd64" {
		t.Skip("slow, and other architectures round differently, which changes the placement")
	}
	const path = "../../docs/capacity.md"
	page, err := os.ReadFile(path)
	if err != nil || !planExample.Match(page) {
		t.Fatalf("no examples: %v", err)
	}
	want := planExample.ReplaceAllStringFunc(string(page), func(example string) string {
		found := planExample.FindStringSubmatch(example)
		out, err := run(strings.Fields(found[2])...)
		if err != nil {
			t.Fatal(err)
		}
		if strings.Contains(found[2], "--one-server") {
			out, _, _ = strings.Cut(out, "\n\nAssumptions:")
		}
		return found[1] + out + "\n```"
	})
	if *write {
		if err := os.WriteFile(path, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	} else if diff := gocmp.Diff(want, string(page)); diff != "" {
		t.Errorf("docs/capacity.md is stale; regenerate it with: make docs\n%s", diff)
	}
}

func TestBenchPlanReadsUsersAndAMeasuredNode(t *testing.T) {
	dir := t.TempDir()
	users := filepath.Join(dir, "users.csv")
	if err := os.WriteFile(users, []byte("Région;Agents\nParis;2 000\nLyon;500\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	plan := func(participants int, flags ...string) (p sizing.Plan) {
		step := capacity.Step{Participants: participants, Mbit: 1.7 * float64(participants), ServerCores: 2, Quality: capacity.Quality{Height: 360}}
		if err := report.WriteCapacity(dir, &capacity.Report{Participants: participants, Meetings: participants / 4, Steps: []capacity.Step{step}}); err != nil {
			t.Fatal(err)
		}
		out, err := run(append([]string{"bench", "plan", users, "--node", dir, "--json"}, flags...)...)
		if err == nil {
			err = json.Unmarshal([]byte(out), &p)
		}
		if err != nil || !p.Machine.Measured || p.Machine.Cores != 2 || p.Total.Users != 2500 || len(p.Links) != 2 {
			t.Fatalf("%v: %s", err, out)
		}
		return p
	}
	slow, fast, pairs := plan(200), plan(800), plan(800, "--meeting-sizes=2", "--peak-percent=40")
	if slow.Total.Nodes <= fast.Total.Nodes || pairs.Meetings < 500 || pairs.Total.Participants != 1000 {
		t.Errorf("%d slow nodes, %d fast ones; %d participants in %d pairs", slow.Total.Nodes, fast.Total.Nodes, pairs.Total.Participants, pairs.Meetings)
	}
}

func TestBenchPlanUsage(t *testing.T) {
	dir := t.TempDir()
	large := filepath.Join(dir, "large.csv")
	if err := os.WriteFile(large, make([]byte, sizing.MaxFileSize+1), 0o600); err != nil {
		t.Fatal(err)
	}
	for line, want := range map[string]string{
		"":                            "maille bench plan --users paris=",
		"--users 3 --france 3":        "one of --users",
		"--users many":                `--users: "many" is not`,
		"--users 3 --meeting-sizes 1": "2=30,3-10=70",
		"--users 3 --node " + dir:     "maille bench capacity --out",
		large:                         "larger than 256 KiB",
	} {
		if _, err := run(strings.Fields("bench plan " + line)...); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want it to say %q", line, err, want)
		}
	}
}
