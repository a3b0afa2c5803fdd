package migrate

import (
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"
)

// bench/lint compares docs/limits.md with the constants, most of which are not exported.
func TestBuiltInLimitsMatchTheManual(t *testing.T) {
	page, err := os.ReadFile("../../../docs/limits.md")
	if err != nil {
		t.Fatal(err)
	}
	rows := map[string]string{
		"limit.max_agent_dispatches_per_room":   "Dispatches per room",
		"limit.signal_message_size_limit":       "Signalling message",
		"limit.agent_signal_message_size_limit": "Signalling message",
		"limit.max_api_request_body_size":       "Request body",
		"turn.per_user_relay_allocation_limit":  "TURN allocations",
	}
	for _, l := range builtInLimits {
		row := regexp.MustCompile(`(?m)^\| ` + rows[l.key] + `[^|]*\| ([\d,]+)( KiB| MiB)?`).FindStringSubmatch(string(page))
		if row == nil || rows[l.key] == "" {
			t.Fatalf("%s: docs/limits.md has no row %q", l.key, rows[l.key])
		}
		n, _ := strconv.ParseInt(strings.ReplaceAll(row[1], ",", ""), 10, 64)
		if n <<= map[string]int{" KiB": 10, " MiB": 20}[row[2]]; n != l.value {
			t.Errorf("%s is %d here, and %d in docs/limits.md", l.key, l.value, n)
		}
	}
}
