package main

import (
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
)

const timeExamples = `90m, 7d, yesterday, 14:30, 2026-01-31 or "2026-01-31 14:30"`

// periodFlags are --since and --until.
type periodFlags struct{ since, until string }

func (p *periodFlags) register(cmd *cobra.Command, defaultSince string) {
	cmd.Flags().StringVar(&p.since, "since", defaultSince, "start of the period, such as "+timeExamples)
	cmd.Flags().StringVar(&p.until, "until", "", "end of the period, in the same formats; a day is included in full")
}

// resolve returns the period in Unix milliseconds. An open end is 0.
func (p periodFlags) resolve(now time.Time) (sinceMs, untilMs int64, err error) {
	if p.since != "" {
		t, _, err := parseTime(p.since, now)
		if err != nil {
			return 0, 0, fmt.Errorf("--since: %w", err)
		}
		if t.After(now) {
			return 0, 0, fmt.Errorf("--since %s is in the future; the time on this machine is %s", p.since, now.Format(time.DateTime+" MST"))
		}
		sinceMs = max(t.UnixMilli(), 0)
	}
	if p.until != "" {
		t, wholeDay, err := parseTime(p.until, now)
		if err != nil {
			return 0, 0, fmt.Errorf("--until: %w", err)
		}
		if wholeDay {
			t = t.AddDate(0, 0, 1)
		}
		if untilMs = max(t.UnixMilli(), 1); untilMs < sinceMs {
			return 0, 0, fmt.Errorf("--until %s is before --since %s", p.until, p.since)
		}
	}
	return sinceMs, untilMs, nil
}

// parseTime parses an age, a day, a time of today or a timestamp. The default time zone is that of now.
func parseTime(text string, now time.Time) (t time.Time, wholeDay bool, err error) {
	lower := strings.ToLower(strings.TrimSpace(text))
	if lower == "now" {
		return now, false, nil
	}
	if age, ok := parseAge(lower); ok {
		return now.Add(-age), false, nil
	}
	today := now.Format(time.DateOnly)
	stamp := strings.NewReplacer("today", today, "yesterday", now.AddDate(0, 0, -1).Format(time.DateOnly), " ", "T").Replace(lower)
	if t, err := time.ParseInLocation(time.DateOnly, stamp, now.Location()); err == nil {
		return t, true, nil
	}
	for _, layout := range []string{"2006-01-02T15:04", "2006-01-02T15:04:05", "2006-01-02T15:04Z07:00", time.RFC3339} {
		for _, date := range []string{"", today + "T"} {
			if t, err := time.ParseInLocation(layout, date+strings.ToUpper(stamp), now.Location()); err == nil {
				return t, false, nil
			}
		}
	}
	return t, false, fmt.Errorf("%q is not a time; use a form such as %s", text, timeExamples)
}

var (
	ageTerm  = regexp.MustCompile(`^(\d+(?:\.\d+)?) *((?:second|sec|minute|min|hour|hr|day|week)s?|[smhdw]) *`)
	ageUnits = map[byte]time.Duration{'s': time.Second, 'm': time.Minute, 'h': time.Hour, 'd': 24 * time.Hour, 'w': 7 * 24 * time.Hour}
)

// parseAge parses forms such as "1d12h", "-2h" and "3 days ago". time.ParseDuration has no unit for days.
func parseAge(text string) (age time.Duration, ok bool) {
	text = strings.TrimSuffix(strings.TrimPrefix(text, "-"), "ago")
	var sum float64
	for {
		m := ageTerm.FindStringSubmatch(text)
		if m == nil {
			return 0, false
		}
		n, _ := strconv.ParseFloat(m[1], 64) // an overflow returns +Inf, which is refused below
		sum += n * float64(ageUnits[m[2][0]])
		if text = text[len(m[0]):]; text == "" {
			return time.Duration(sum), sum < math.MaxInt64
		}
	}
}
