package calendar

import (
	"iter"
	"slices"
	"strings"
	"time"
)

const (
	day = 24 * time.Hour
	// horizonYears limits how long a series can keep an unused meeting from expiring.
	horizonYears = 10
)

// Occurrence is one meeting of a series. Its times are in the series' zone.
type Occurrence struct {
	// Date is the local date on which the series has it, even if it is moved.
	Date             string
	Start, End       time.Time
	Moved, Cancelled bool
}

func length(minutes uint32) time.Duration { return time.Duration(minutes) * time.Minute }

func (s Series) wallClock(t time.Time) time.Time {
	_, offset := t.In(s.zone).Zone()
	return t.UTC().Add(time.Duration(offset) * time.Second)
}

// instant follows section 3.3.5 where time.Date makes no promise: a time that the clocks skip or repeat has the offset
// from before the change.
func (s Series) instant(wall time.Time) time.Time {
	withOffsetAt := func(t time.Time) time.Time { return wall.Add(t.Sub(s.wallClock(t))).In(s.zone) }
	before, after := withOffsetAt(wall.Add(-day)), withOffsetAt(wall.Add(day))
	if !s.wallClock(before).Equal(wall) && s.wallClock(after).Equal(wall) {
		return after
	}
	return before
}

func weekOfMonth(t time.Time) int { return (t.Day() + 6) / 7 }

// isLastOfMonth reports whether t's weekday does not recur in its month.
func isLastOfMonth(t time.Time) bool { return t.AddDate(0, 0, 7).Month() != t.Month() }

// inLastWeek reports whether a monthly series is on the last of its weekdays, because most months have no fifth one.
func (s Series) inLastWeek() bool { return weekOfMonth(s.first) == 5 }

// daysTo counts the whole days from the first occurrence. A time.Duration would overflow after 292 years.
func (s Series) daysTo(wall time.Time) int {
	return int((wall.Unix() - s.first.Unix()) / int64(day.Seconds()))
}

// isOver reports whether the rule has no occurrence at or after a wall-clock time.
func (s Series) isOver(wall time.Time) bool {
	return s.schedule.Repeat == "" && wall.After(s.first) || s.schedule.Until != "" && !wall.Before(s.limit)
}

// includes reports whether the rule has an occurrence at a wall-clock time, which has the first one's time of day.
func (s Series) includes(wall time.Time) bool {
	if wall.Before(s.first) || s.isOver(wall) {
		return false
	}
	switch weekday := wall.Weekday(); {
	case s.schedule.Repeat == "weekdays":
		return weekday != time.Saturday && weekday != time.Sunday
	case s.schedule.Repeat == "fortnightly":
		return s.daysTo(wall)%14 == 0
	case weekday != s.first.Weekday():
		return false
	case s.schedule.Repeat != "monthly":
		return true
	case s.inLastWeek():
		return isLastOfMonth(wall)
	}
	return weekOfMonth(wall) == weekOfMonth(s.first)
}

// regularStart returns the wall-clock time that the rule gives to a date, and whether it has an occurrence there.
func (s Series) regularStart(date string) (time.Time, bool) {
	wall, err := time.Parse(startLayout, date+s.first.Format("T15:04"))
	return wall, err == nil && s.includes(wall)
}

func (s Series) occurrence(date string, wall time.Time, minutes uint32, moved bool) Occurrence {
	start := s.instant(wall)
	return Occurrence{Date: date, Start: start, End: start.Add(length(minutes)), Moved: moved}
}

// regular yields the rule's occurrences that end after now, without regard to the exceptions.
func (s Series) regular(now time.Time) iter.Seq[Occurrence] {
	return func(yield func(Occurrence) bool) {
		// An occurrence lasts up to a day, and the clocks may have changed.
		for wall := s.first.AddDate(0, 0, max(0, s.daysTo(s.wallClock(now))-2)); !s.isOver(wall); wall = wall.Add(day) {
			if !s.includes(wall) {
				continue
			}
			if o := s.occurrence(wall.Format(time.DateOnly), wall, s.schedule.Minutes, false); o.End.After(now) && !yield(o) {
				return
			}
		}
	}
}

// moved returns the moved occurrences that end after now.
func (s Series) moved(now time.Time) (list []Occurrence) {
	for _, x := range s.schedule.Exceptions {
		if start, ok := movedStart(x); ok {
			if o := s.occurrence(x.Date, start, x.Minutes, true); o.End.After(now) {
				list = append(list, o)
			}
		}
	}
	return list
}

// Next returns the occurrence that is running at now, or else the one that starts next.
func (s Series) Next(now time.Time) (Occurrence, bool) {
	candidates := s.moved(now)
	for o := range s.regular(now) {
		if _, changed := s.findException(o.Date); !changed {
			candidates = append(candidates, o)
			break
		}
	}
	if len(candidates) == 0 {
		return Occurrence{}, false
	}
	return slices.MinFunc(candidates, func(a, b Occurrence) int { return a.Start.Compare(b.Start) }), true
}

// Upcoming returns the first n occurrences that end after now, in the order of their dates. It includes those that are
// cancelled, at their regular times.
func (s Series) Upcoming(now time.Time, n int) []Occurrence {
	list, count := s.moved(now), 0
	for o := range s.regular(now) {
		i, changed := s.findException(o.Date)
		if changed && s.schedule.Exceptions[i].Start != "" {
			continue
		}
		o.Cancelled = changed
		if list, count = append(list, o), count+1; count >= n {
			break
		}
	}
	slices.SortFunc(list, func(a, b Occurrence) int { return strings.Compare(a.Date, b.Date) })
	return list[:min(max(0, n), len(list))]
}

// End returns a time by which the last occurrence is over. It returns false for a series without an end.
func (s Series) End() (end time.Time, ok bool) {
	switch {
	case s.schedule.Repeat == "":
		end = s.instant(s.first)
	case s.schedule.Until != "":
		end = s.instant(s.limit)
	default:
		return end, false
	}
	return s.afterMoved(end.Add(length(s.schedule.Minutes))), true
}

// afterMoved returns the later of t and the end of every moved occurrence.
func (s Series) afterMoved(t time.Time) time.Time {
	for _, o := range s.moved(t) {
		if o.End.After(t) {
			t = o.End
		}
	}
	return t
}

// Horizon returns the time, not before now, that the meeting must reach even if it is not used: the end of its last
// occurrence. In a series without an end, it is that of the next regular one to start, or of a later one that is moved.
func (s Series) Horizon(now time.Time) time.Time {
	end, ok := s.End()
	if !ok {
		for o := range s.regular(now) {
			if _, changed := s.findException(o.Date); !changed && o.Start.After(now) {
				end = s.afterMoved(o.End)
				break
			}
		}
	}
	return time.Unix(min(max(end.Unix(), now.Unix()), now.AddDate(horizonYears, 0, 0).Unix()), 0)
}
