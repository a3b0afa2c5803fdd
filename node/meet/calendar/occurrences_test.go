package calendar

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	meetpb "maille/proto/meet"
)

func series(t *testing.T, start, zone, repeat, until string, exceptions ...*meetpb.Exception) Series {
	t.Helper()
	s, err := Parse(&meetpb.Schedule{Start: start, Zone: zone, Minutes: 60, Repeat: repeat, Until: until})
	for _, x := range exceptions {
		err = errors.Join(err, s.Except(x))
	}
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func utc(text string) time.Time {
	t, _ := time.Parse(startLayout, text)
	return t
}

func moveTo(date, start string) *meetpb.Exception {
	return &meetpb.Exception{Date: date, Start: start, Minutes: 60}
}

func cancel(date string) *meetpb.Exception { return &meetpb.Exception{Date: date} }

func TestNext(t *testing.T) {
	weekly := func(exceptions ...*meetpb.Exception) Series {
		return series(t, "2027-03-22T10:00", "Europe/Paris", "weekly", "2027-04-05", exceptions...)
	}
	for name, c := range map[string]struct {
		series    Series
		now, want string
	}{
		"first":           {weekly(), "2027-01-01T00:00", "2027-03-22T10:00+01:00"},
		"running":         {weekly(), "2027-03-22T09:59", "2027-03-22T10:00+01:00"},
		"in summer time":  {weekly(), "2027-03-22T10:00", "2027-03-29T10:00+02:00"},
		"on the last day": {weekly(), "2027-03-30T00:00", "2027-04-05T10:00+02:00"},
		"over":            {weekly(), "2027-04-05T09:00", ""},
		"cancelled":       {weekly(cancel("2027-03-29")), "2027-03-23T00:00", "2027-04-05T10:00+02:00"},
		"brought forward": {weekly(moveTo("2027-04-05", "2027-03-24T08:00")), "2027-03-23T00:00", "2027-03-24T08:00+01:00"},
		"overtaken":       {weekly(moveTo("2027-03-22", "2027-05-03T08:00")), "2027-03-01T00:00", "2027-03-29T10:00+02:00"},
		"after the end":   {weekly(moveTo("2027-03-22", "2027-05-03T08:00")), "2027-04-20T00:00", "2027-05-03T08:00+02:00"},
		"single":          {series(t, "2027-03-22T10:00", "UTC", "", ""), "2027-03-22T11:00", ""},
		"weekend":         {series(t, "2027-03-22T10:00", "UTC", "weekdays", ""), "2027-03-26T12:00", "2027-03-29T10:00Z"},
		"fortnight":       {series(t, "2027-03-22T10:00", "UTC", "fortnightly", ""), "2027-03-23T00:00", "2027-04-05T10:00Z"},
		"fourth Monday":   {series(t, "2027-03-22T10:00", "UTC", "monthly", ""), "2027-05-01T00:00", "2027-05-24T10:00Z"},
		"last Monday":     {series(t, "2027-03-29T10:00", "UTC", "monthly", ""), "2027-05-01T00:00", "2027-05-31T10:00Z"},
		// The examples of RFC 5545, section 3.3.5.
		"skipped time":  {series(t, "2007-03-04T02:30", "America/New_York", "weekly", ""), "2007-03-05T00:00", "2007-03-11T03:30-04:00"},
		"repeated time": {series(t, "2007-11-04T01:30", "America/New_York", "", ""), "2007-03-05T00:00", "2007-11-04T01:30-04:00"},
		"after a skip":  {series(t, "2027-03-28T02:30", "Europe/Paris", "weekly", ""), "2027-03-29T00:00", "2027-04-04T02:30+02:00"},
		"repeated east": {series(t, "2027-10-31T02:30", "Europe/Paris", "", ""), "2027-03-29T00:00", "2027-10-31T02:30+02:00"},
	} {
		got := ""
		if o, ok := c.series.Next(utc(c.now)); ok {
			got = o.Start.Format(startLayout + "Z07:00")
		}
		if got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestHorizon(t *testing.T) {
	monthly := func(until string, exceptions ...*meetpb.Exception) Series {
		return series(t, "2026-12-07T10:00", "UTC", "monthly", until, exceptions...)
	}
	for want, s := range map[string]Series{
		"2027-01-01T00:00": monthly("2026-12-07"),
		"2027-01-04T11:00": monthly(""),
		"2027-02-01T11:00": monthly("", cancel("2027-01-04")),
		"2027-09-09T09:00": monthly("", moveTo("2027-02-01", "2027-09-09T08:00")),
		"2030-07-01T01:00": monthly("2030-06-30"),
		"2027-06-01T09:00": monthly("2027-01-31", moveTo("2027-01-04", "2027-06-01T08:00")),
		"2037-01-01T00:00": monthly("9999-12-31"),
	} {
		if got := s.Horizon(now).UTC().Format(startLayout); got != want {
			t.Errorf("%v: got %s, want %s", s.schedule, got, want)
		}
	}
}

func TestInvalidExceptions(t *testing.T) {
	s := series(t, "2027-03-22T10:00", "Europe/Paris", "weekly", "2027-04-05")
	for _, x := range []*meetpb.Exception{
		cancel("2027-03-15"), cancel("2027-03-23"), cancel("2027-04-12"), cancel("Monday"), cancel(""),
		moveTo("2027-03-29", "noon"), moveTo("2027-03-29", "2028-03-30T10:00"), moveTo("2027-03-29", "2026-03-28T10:00"),
		{Date: "2027-03-29", Start: "2027-03-30T10:00", Minutes: minutesLimit + 1},
	} {
		if s.Except(x) == nil {
			t.Errorf("%v is accepted", x)
		}
	}
	if series(t, "2027-03-22T10:00", "UTC", "", "").Except(cancel("2027-03-22")) == nil {
		t.Error("a single meeting has an exception")
	}
	if err := s.Except(moveTo("2027-03-29", "2027-03-29T10:00")); err != nil || len(s.schedule.Exceptions) > 0 {
		t.Errorf("a move to the regular time is stored as %v: %v", s.schedule.Exceptions, err)
	}
}

func dates(s Series) (list []string) {
	for _, x := range s.schedule.Exceptions {
		list = append(list, x.Date)
	}
	return list
}

func TestInherit(t *testing.T) {
	old := series(t, "2027-03-22T10:00", "UTC", "weekly", "", cancel("2027-04-19"), cancel("2027-04-05"))
	for _, c := range []struct {
		series Series
		want   []string
	}{
		{series(t, "2027-03-22T10:00", "UTC", "weekly", "2027-04-19"), []string{"2027-04-05", "2027-04-19"}},
		{series(t, "2027-03-22T10:00", "UTC", "weekly", "2027-04-18"), []string{"2027-04-05"}},
		{series(t, "2027-03-22T11:00", "UTC", "weekly", ""), nil},
		{series(t, "2027-03-22T10:00", "Asia/Tokyo", "weekly", ""), nil},
		{series(t, "2027-03-22T10:00", "UTC", "fortnightly", ""), nil},
	} {
		if c.series.Inherit(old.schedule); !slices.Equal(dates(c.series), c.want) {
			t.Errorf("got %v, want exceptions on %v", c.series.schedule, c.want)
		}
	}
}

func TestOnlyPastExceptionsMakeRoom(t *testing.T) {
	s := series(t, "2027-01-04T10:00", "UTC", "weekly", "", moveTo("2027-01-04", "2027-12-01T10:00"))
	for week := range exceptionLimit {
		if err := s.Except(cancel(s.first.AddDate(0, 0, 7*(week+1)).Format(time.DateOnly))); err != nil {
			t.Fatal(err)
		}
	}
	if err := s.Trim(utc("2027-01-11T10:30")); !errors.Is(err, ErrTooManyExceptions) {
		t.Errorf("with every exception ahead: %v", err)
	}
	err := s.Trim(utc("2027-06-01T00:00"))
	if got := dates(s); err != nil || len(got) != exceptionLimit || got[0] != "2027-01-04" || got[1] != "2027-01-18" {
		t.Errorf("kept %v: %v", got, err)
	}
}

func TestFileWithExceptions(t *testing.T) {
	s := series(t, "2027-10-03T10:00", "Europe/Paris", "weekly", "",
		cancel("2027-10-10"), moveTo("2027-10-24", "2027-10-31T02:15"))
	b, err := Event{UID: "a", Created: now, Schedule: s.schedule}.File(now.Add(time.Minute))
	events := strings.Split(string(b), "BEGIN:VEVENT")
	if err != nil || len(events) != 3 {
		t.Fatalf("%v in\n%s", err, b)
	}
	for i, lines := range [][]string{
		{"UID:a", "SEQUENCE:60", "EXDATE;TZID=Europe/Paris:20271010T100000"},
		{
			"UID:a", "SEQUENCE:60", "RECURRENCE-ID;TZID=Europe/Paris:20271024T100000",
			"DTSTART;TZID=Europe/Paris:20271031T021500", "DTEND:20271031T011500Z", // 02:15 again
		},
	} {
		for _, want := range lines {
			if !strings.Contains(events[i+1], "\r\n"+want+"\r\n") {
				t.Errorf("%q is missing from%s", want, events[i+1])
			}
		}
	}
}
