package loadtest

import (
	"context"
	"fmt"
	"time"

	"maille/bench/load"
)

const (
	maxStages = 1000
	// lastStartMargin leaves the participants of the last meeting the time to arrive and to join.
	lastStartMargin = load.ArrivalSpread + 3*time.Second
)

// Stage changes the number of running meetings to Rooms, evenly over Duration.
type Stage struct {
	Duration time.Duration `yaml:"duration"`
	Rooms    int           `yaml:"rooms"`
}

// meetings returns when each room starts and ends, or nil without stages. The oldest meetings end first, except for the
// first room, which the probes watch.
func (s *Scenario) meetings() (all []load.Meeting) {
	if len(s.Stages) == 0 {
		return nil
	}
	all = make([]load.Meeting, s.Rooms)
	running, oldest, at := s.Rooms, 1, s.WarmUp()
	for _, stage := range s.Stages {
		changes := max(stage.Rooms-running, running-stage.Rooms)
		for i := range changes {
			when := max(at+stage.Duration/time.Duration(changes)*time.Duration(i), 1)
			if stage.Rooms > running {
				all = append(all, load.Meeting{Start: when})
			} else {
				all[oldest].End = when
				oldest++
			}
		}
		running, at = stage.Rooms, at+stage.Duration
	}
	return all
}

// roomCount includes the rooms that the stages start.
func (s *Scenario) roomCount() int {
	count, running := max(s.Rooms, 1), s.Rooms
	for _, stage := range s.Stages {
		count, running = count+max(stage.Rooms-running, 0), stage.Rooms
	}
	return count
}

// checkStages also makes the duration their sum.
func (s *Scenario) checkStages() error {
	if len(s.Stages) == 0 {
		return nil
	}
	if len(s.Stages) > maxStages {
		return fmt.Errorf("%d stages exceed the limit of %d", len(s.Stages), maxStages)
	}
	s.Duration = 0
	for i, stage := range s.Stages {
		if stage.Rooms < 1 || stage.Rooms > maxParticipants || stage.Duration < 0 || stage.Duration > maxInterval {
			return fmt.Errorf("stage %d needs 1 to %d rooms and at most %v, as in {duration: 30s, rooms: 5}",
				i+1, maxParticipants, maxInterval)
		}
		s.Duration += stage.Duration
	}
	if s.Duration == 0 || s.Duration > maxDuration || s.roomCount() > maxParticipants {
		return fmt.Errorf("they must last between 0 and %v, and start at most %d rooms", maxDuration, maxParticipants)
	}
	for _, m := range s.meetings() {
		end := m.End
		if end == 0 {
			end = s.WarmUp() + s.Duration
		}
		if m.Start > 0 && end-m.Start < lastStartMargin {
			return fmt.Errorf("a meeting would last under %v; add a stage that holds the number of rooms",
				lastStartMargin)
		}
	}
	return nil
}

// endingRooms returns the names of the rooms that the stages end.
func (s *Scenario) endingRooms() (names []string) {
	for i, m := range s.meetings() {
		if m.End > 0 {
			names = append(names, fmt.Sprintf("%s-%d", s.Room, i+1))
		}
	}
	return names
}

// markStages puts the start of each stage on the timeline.
func (r *run) markStages(ctx context.Context, at time.Time) {
	running := r.s.Rooms
	for _, stage := range r.s.Stages {
		select {
		case <-time.After(time.Until(at)):
		case <-ctx.Done():
			return
		}
		if stage.Rooms == running {
			r.mark("%d rooms", running)
		} else {
			r.mark("%d to %d rooms", running, stage.Rooms)
		}
		running, at = stage.Rooms, at.Add(stage.Duration)
	}
}
