package main

import (
	"strings"
	"testing"
	"time"
)

func TestPeriod(t *testing.T) {
	now := time.Date(2026, 3, 10, 15, 0, 0, 0, time.FixedZone("RET", 4*3600))
	format := func(ms int64) string { return time.UnixMilli(ms).In(now.Location()).Format("01-02 15:04:05") }
	for text, want := range map[string]string{
		"7d": "03-03 15:00:00", "1w": "03-03 15:00:00", "1d12h": "03-09 03:00:00", "1.5H": "03-10 13:30:00", "-90s": "03-10 14:58:30",
		"2 days ago": "03-08 15:00:00", "10 min": "03-10 14:50:00", "now": "03-10 15:00:00", "Today": "03-10 00:00:00",
		"yesterday 9:30": "03-09 09:30:00", "14:30": "03-10 14:30:00", "2026-03-01": "03-01 00:00:00",
		"2026-03-01 08:15:20": "03-01 08:15:20", "2026-03-01T08:00:00.5Z": "03-01 12:00:00", "2026-03-01T08:00+01:00": "03-01 11:00:00",
	} {
		if since, until, err := (periodFlags{since: text}).resolve(now); err != nil || format(since) != want || until != 0 {
			t.Errorf("--since %s: %s, %v; want %s", text, format(since), err, want)
		}
	}
	if _, until, err := (periodFlags{"yesterday", "yesterday"}).resolve(now); err != nil || format(until) != "03-10 00:00:00" {
		t.Errorf("--until yesterday: %s, %v", format(until), err)
	}
	for flags, want := range map[periodFlags]string{
		{"7", ""}: "not a time", {"1 month", ""}: "not a time", {"5ms", ""}: "not a time", {"-", ""}: "not a time", {" ", ""}: "not a time",
		{"99999999999w", ""}: "not a time", {"", "2026-02-30"}: "--until: ", {"16:00", ""}: "in the future", {"1h", "2h"}: "is before",
	} {
		if _, _, err := flags.resolve(now); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %q", flags, err, want)
		}
	}
}
