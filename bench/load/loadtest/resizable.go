package loadtest

import (
	"context"
	"fmt"
	"time"

	"maille/bench/load"
	"maille/bench/load/result"
)

// Resizable runs a variable number of a scenario's meetings against running servers, from this process. It implements
// capacity.Load. The scenario's Ramp, Settle and Duration apply to each size.
type Resizable struct {
	scenario     Scenario // with one room
	targets      []Target
	joinInterval time.Duration

	meetings *load.Meetings // nil before the first Resize
	size     int
	restarts int
}

// NewResizable checks the scenario and the servers. joinInterval is the minimum time between two joins.
func NewResizable(ctx context.Context, s Scenario, targets []Target, joinInterval time.Duration) (*Resizable, error) {
	if len(s.Faults) > 0 || s.Return > 0 || s.Mute > 0 || s.Page > 0 {
		return nil, fmt.Errorf("%s uses faults, return, mute or page, whose effects look like shed video; choose another scenario, such as office", s.Name)
	}
	if len(s.Stages)+len(s.Probes) > 0 {
		return nil, fmt.Errorf("%s has stages or probes, which need maille bench run; choose another, such as office",
			s.Name)
	}
	if err := checkTargets(ctx, targets, s.Room+"-1", true); err != nil {
		return nil, err
	}
	s.Rooms = 1
	return &Resizable{scenario: s, targets: targets, joinInterval: joinInterval}, nil
}

// Resize adds meetings to the running ones. To reduce the load it replaces them all, because the bandwidth estimates of
// connections that have seen an overload can stay low for a long time.
func (r *Resizable) Resize(ctx context.Context, meetings int) (err error) {
	if meetings < r.size {
		r.Close()
		r.restarts++
	}
	if r.meetings == nil {
		if r.meetings, err = load.StartMeetings(r.plan()); err != nil {
			return err
		}
	}
	joins := max((meetings-r.size)*r.scenario.People(), 1)
	r.size = meetings
	if err := r.meetings.Grow(ctx, meetings, max(r.scenario.Ramp/time.Duration(joins), r.joinInterval)); err != nil {
		return err
	}
	select {
	case <-time.After(r.scenario.Settle):
	case <-ctx.Done():
	}
	return ctx.Err()
}

// plan combines all regions into one plan.
func (r *Resizable) plan() (p load.Plan) {
	s := r.scenario
	s.Room = fmt.Sprintf("%s-%d", s.Room, r.restarts+1) // the server may not have closed the earlier rooms yet
	var groups []load.Group
	for i, region := range s.Regions {
		if region.People > 0 {
			p = s.planOf(region, r.targets[i%len(r.targets)])
			groups = append(groups, p.Groups...)
		}
	}
	p.Groups, p.Remote = groups, nil
	return p
}

// Measure measures the running meetings. It leaves out the servers' resource usage if their metrics cannot be read,
// which is common under overload.
func (r *Resizable) Measure(ctx context.Context) (*result.Window, error) {
	meter := targetMeter{targets: r.targets}
	meter.read(ctx)
	w, err := r.meetings.Measure(ctx, r.scenario.Duration)
	if err != nil {
		return nil, err
	}
	if cores, memory, ok := meter.read(ctx); ok {
		w.Servers = []result.Server{{CPU: seconds(cores * w.Ended.Sub(w.Begun).Seconds()), Memory: memory}}
	}
	return w, nil
}

// Close ends all meetings.
func (r *Resizable) Close() {
	if r.meetings != nil {
		r.meetings.Close()
	}
	r.meetings, r.size = nil, 0
}
