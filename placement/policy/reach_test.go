package policy

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"maille/mesh/view"
	meshpb "maille/proto/mesh"
)

func failureFrom(client, network int, at time.Time) Failure {
	return Failure{fmt.Sprint(client), netip.PrefixFrom(netip.AddrFrom4([4]byte{10, 0, byte(network), 0}), 24), at}
}

func TestWhatMarksANodeUnreachable(t *testing.T) {
	const marks = "clients in several networks"
	for name, step := range map[string]func(r *Reachability, i int, now time.Time){
		marks:                     func(r *Reachability, i int, now time.Time) { r.Confirm(now, failureFrom(i, i, now)) },
		"one network":             func(r *Reachability, i int, now time.Time) { r.Confirm(now, failureFrom(i, 0, now)) },
		"one roaming client":      func(r *Reachability, i int, now time.Time) { r.Confirm(now, failureFrom(0, i, now)) },
		"clients that never work": func(r *Reachability, i int, now time.Time) { r.Suspect(failureFrom(i, i, now)) },
		"two dual-stack networks": func(r *Reachability, i int, now time.Time) {
			r.Confirm(now, failureFrom(i, i%2, now))
			r.Confirm(now, Failure{fmt.Sprint("v6-", i), netip.MustParsePrefix(fmt.Sprintf("2001:db8:%d::/48", i%2)), now})
		},
		"rare failures": func(r *Reachability, i int, now time.Time) {
			now = now.Add(time.Duration(i) * evidenceRetention / 2)
			r.Confirm(now, failureFrom(i, i, now))
		},
		"other clients connect": func(r *Reachability, i int, now time.Time) {
			if i%2 == 0 {
				r.Connected(now.Add(-time.Millisecond))
			}
			r.Confirm(now, failureFrom(i, i, now))
		},
		"failures from before a connection": func(r *Reachability, i int, now time.Time) {
			if i == 0 {
				r.Connected(now)
			}
			r.Confirm(now, failureFrom(i, i, now.Add(-time.Minute)))
		},
	} {
		var r Reachability
		for i := range 40 {
			now := time.Unix(int64(i), 0)
			step(&r, i, now)
			if marked := r.State(now) != view.Reachable; marked != (name == marks && i >= 2) || len(r.suspected) > evidenceLimit {
				t.Fatalf("%s: after %d failures: %+v", name, i+1, r)
			}
		}
	}
}

func TestTrialsBackOffUntilAClientConnects(t *testing.T) {
	var r Reachability
	now := time.Unix(0, 0)
	r.Confirm(now, failureFrom(9, 9, now))
	r.Confirm(now, failureFrom(8, 8, now))
	for _, minutes := range []time.Duration{1, 2, 4, 8, 8} {
		r.Confirm(now, failureFrom(7, 7, now))
		if got := r.State(now.Add(minutes*time.Minute - time.Second)); got != view.Unreachable {
			t.Fatalf("state %d before %d minutes are over", got, minutes)
		}
		now = now.Add(minutes*time.Minute + time.Second)
		for client := range 5 {
			if r.Confirm(now, failureFrom(client, 0, now)); r.State(now) != view.OnTrial {
				t.Fatalf("no trial after %d minutes and %d failures from one network", minutes, client+1)
			}
		}
	}
	if r.Connected(now); r.State(now) != view.Reachable {
		t.Error("a connection did not end the trial")
	}
}

// Nodes a1 and a2 are in the client's region. Region b is nearer than c.
func TestDetour(t *testing.T) {
	for _, c := range []struct {
		failed, unreachable, trial, allowed string
		returning                           bool
		want                                string
	}{
		{want: "a1"},
		{failed: "gone", want: "a1"},
		{failed: "a1", want: "b1"},
		{failed: "a1 b1", want: "c1"},
		{failed: "a1 b1 c1", want: "a2"},
		{failed: "b1 c1 a2 a1", want: "b1"},
		{failed: "a1", allowed: "a", want: "a2"},
		{failed: "b1", allowed: "b", want: "b1"},
		{failed: "a1", unreachable: "b1", trial: "c1", want: "a2"},
		{failed: "a1", unreachable: "a2", allowed: "a", want: "a2"},
		{unreachable: "a1", want: "a2"},
		{unreachable: "a1 a2 b1 c1", want: "a1"},
		{unreachable: "a1 a2", allowed: "a", want: "a1"},
		{trial: "a1", want: "a1"},
		{trial: "a1", returning: true, want: "a2"},
		{unreachable: "a1", trial: "a2", allowed: "a", returning: true, want: "a2"},
	} {
		v := view.Snapshot{RTT: map[[2]string]time.Duration{view.Pair("a1", "b1"): 10 * time.Millisecond}}
		for i, name := range []string{"a1", "a2", "b1", "c1"} {
			n := view.Node{Name: name, Region: name[:1], Load: view.Load{Participants: i}}
			if strings.Contains(c.unreachable, name) {
				n.Load.Reach = view.Unreachable
			} else if strings.Contains(c.trial, name) {
				n.Load.Reach = view.OnTrial
			}
			v.Nodes = append(v.Nodes, n)
		}
		place := func(avoid []string) string {
			plan, _ := Join(v, nil, Request{Region: "a", Avoid: avoid, Settings: &meshpb.RoomSettings{AllowedRegions: strings.Fields(c.allowed)}})
			return plan.Node
		}
		avoid := Detour(v, strings.Fields(c.failed), c.returning, func(avoid []string) bool { return place(avoid) != "" })
		if got := place(avoid); got != c.want {
			t.Errorf("%+v: placed on %q", c, got)
		}
	}
}

func TestOnlyReachableNodesTakeMeetings(t *testing.T) {
	for _, reach := range []view.Reach{view.Reachable, view.Unreachable, view.OnTrial} {
		v := view.Snapshot{Self: "a", Nodes: []view.Node{{Name: "a", Load: view.Load{CPUPool: 1, Cores: 1, Reach: reach}}}}
		if got := new(Mover).Accept(time.Unix(0, 0), v, new(meshpb.MoveOffer)); got != (reach == view.Reachable) {
			t.Errorf("state %d: accepted is %v", reach, got)
		}
	}
}
