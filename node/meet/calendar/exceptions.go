package calendar

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	meetpb "maille/proto/meet"
)

// exceptionLimit is a year of a weekly series, and keeps a stored meeting near 2 KiB.
const exceptionLimit = 52

// ErrTooManyExceptions means that a series has reached its limit, and none of its exceptions is in the past.
var ErrTooManyExceptions = fmt.Errorf(
	"a series can have %d moved or cancelled occurrences; restore one, or change the series", exceptionLimit)

// movedStart returns the wall-clock time of an exception, or false if it is a cancellation.
func movedStart(x *meetpb.Exception) (time.Time, bool) {
	start, err := time.Parse(startLayout, x.Start)
	return start, err == nil
}

func (s Series) findException(date string) (int, bool) {
	return slices.BinarySearchFunc(s.schedule.Exceptions, date, func(x *meetpb.Exception, date string) int {
		return strings.Compare(x.Date, date)
	})
}

// Inherit takes over the exceptions of the schedule that this one replaces, which may be nil. They were decided for
// certain times, so none survives another start, zone or recurrence. Nor does one after the new last day.
func (s Series) Inherit(old *meetpb.Schedule) {
	if old.GetStart() != s.schedule.Start || old.Zone != s.schedule.Zone || old.Repeat != s.schedule.Repeat {
		return
	}
	s.schedule.Exceptions = slices.DeleteFunc(slices.Clone(old.Exceptions), func(x *meetpb.Exception) bool {
		_, ok := s.regularStart(x.Date)
		return !ok
	})
}

// Restore undoes the move or the cancellation of the occurrence on a date, if there is one.
func (s Series) Restore(date string) {
	if i, found := s.findException(date); found {
		s.schedule.Exceptions = slices.Delete(s.schedule.Exceptions, i, i+1)
	}
}

// Except moves or cancels an occurrence. Call Trim after the last change.
func (s Series) Except(x *meetpb.Exception) error {
	regular, ok := s.regularStart(x.Date)
	start, moved := movedStart(x)
	switch {
	case !ok || s.schedule.Repeat == "":
		return errors.New("the series has no occurrence on this date")
	case x.Start == "":
	case !moved || start.Before(regular.AddDate(-1, 0, 0)) || start.After(regular.AddDate(1, 0, 0)):
		return errors.New("start must be a local time such as 2027-03-22T10:00, within a year of the date")
	case x.Minutes == 0 || x.Minutes > minutesLimit:
		return errMinutes
	}
	s.Restore(x.Date)
	if !start.Equal(regular) || x.Minutes != s.schedule.Minutes {
		i, _ := s.findException(x.Date)
		s.schedule.Exceptions = slices.Insert(s.schedule.Exceptions, i, x)
	}
	return nil
}

// Trim forgets the oldest exceptions that are in the past, as far as the limit requires.
func (s Series) Trim(now time.Time) error {
	excess := len(s.schedule.Exceptions) - exceptionLimit
	isPast := func(wall time.Time, minutes uint32) bool { return !s.instant(wall).Add(length(minutes)).After(now) }
	s.schedule.Exceptions = slices.DeleteFunc(s.schedule.Exceptions, func(x *meetpb.Exception) bool {
		regular, _ := s.regularStart(x.Date)
		start, moved := movedStart(x)
		if excess <= 0 || !isPast(regular, s.schedule.Minutes) || moved && !isPast(start, x.Minutes) {
			return false
		}
		excess--
		return true
	})
	if excess > 0 {
		return ErrTooManyExceptions
	}
	return nil
}
