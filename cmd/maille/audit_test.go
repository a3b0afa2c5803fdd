package main

import (
	"encoding/json"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"maille/node/audit"
)

func TestAuditVerify(t *testing.T) {
	dir := t.TempDir()
	if _, err := run("audit", "verify", dir); err == nil || !strings.Contains(err.Error(), "no audit log") {
		t.Errorf("an empty directory: %v", err)
	}
	now := time.Date(2026, 1, 31, 12, 0, 0, 0, time.UTC)
	l, err := audit.Open(audit.Config{Dir: dir, Node: "paris-1", Now: func() time.Time { return now }, Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"ann", "bob", "cleo"} {
		l.Write(audit.Entry{Event: audit.Join, Participant: name})
	}
	l.Close()
	out, err := run("audit", "verify", dir)
	if err != nil || !strings.Contains(out, "paris-1  3      2026-01-31 12:00:00  2026-01-31 12:00:00  0     OK") {
		t.Errorf("%s\n%v", out, err)
	}

	file := filepath.Join(dir, "paris-1-2026-01-31.jsonl")
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(file, []byte(strings.Replace(string(text), "bob", "eve", 1)), 0o600); err != nil {
		t.Fatal(err)
	}
	const bad = "paris-1-2026-01-31.jsonl:2: this line was changed"
	if out, err := run("audit", "verify", dir); err == nil || !strings.Contains(err.Error(), bad) || !strings.Contains(out, "BAD") {
		t.Errorf("%s\n%v", out, err)
	}
	out, err = run("audit", "verify", "--json", dir)
	var results []audit.Result
	if jsonErr := json.Unmarshal([]byte(out), &results); err == nil || jsonErr != nil || len(results) != 1 || results[0].Bad.Line != 2 {
		t.Errorf("%s\n%v, %v", out, err, jsonErr)
	}
}
