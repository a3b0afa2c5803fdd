package policy

import (
	"fmt"
	"testing"
	"time"

	"maille/mesh/view"
	meshpb "maille/proto/mesh"
)

// In a rolling restart of a region, only the participants of the first node migrate twice, because no node has
// restarted yet when it drains. If a spare node is added first, no participant migrates twice.
func TestRollingRestart(t *testing.T) {
	t.Run("without a spare node", func(t *testing.T) { restartAll(t, 240*time.Hour, false) })
	t.Run("soon after the last one", func(t *testing.T) { restartAll(t, 10*time.Minute, false) })
	t.Run("with a spare node", func(t *testing.T) { restartAll(t, 240*time.Hour, true) })
}

func restartAll(t *testing.T, uptime time.Duration, spare bool) {
	now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	nodes := []string{"a", "b", "c", "d"}
	v := view.Snapshot{At: now}
	for _, name := range nodes {
		v.Nodes = append(v.Nodes, view.Node{Name: name, Region: "paris", Started: now.Add(-uptime)})
	}
	if spare {
		v.Nodes = append(v.Nodes, view.Node{Name: "spare", Region: "paris", Started: now})
	}
	at, first, moved := map[string]string{}, map[string]string{}, map[string]int{}
	for i := range 40 {
		at[fmt.Sprint(i)] = nodes[i%len(nodes)]
		first[fmt.Sprint(i)] = nodes[i%len(nodes)]
	}
	for i := range nodes {
		v.Nodes[i].State = view.Draining
		recent := map[string]int{}
		for participant, node := range at {
			if node != nodes[i] {
				continue
			}
			serving := &meshpb.NodeList{}
			for _, n := range v.Nodes {
				for _, other := range at {
					if other == n.Name {
						serving.Nodes = append(serving.Nodes, n.Name)
						break
					}
				}
			}
			p, err := Join(v, &meshpb.Room{Name: "room", Serving: map[string]*meshpb.NodeList{"paris": serving}}, Request{
				Room: "room", Region: "paris", Avoid: []string{nodes[i]}, Recent: recent,
			})
			if err != nil {
				t.Fatal(err)
			}
			at[participant] = p.Node
			recent[p.Node]++
			moved[participant]++
		}
		v.At = v.At.Add(2 * time.Minute)
		v.Nodes[i].State, v.Nodes[i].Started = view.Serving, v.At
	}
	for participant, n := range moved {
		if want := map[bool]int{true: 2, false: 1}[first[participant] == "a" && !spare]; n != want {
			t.Errorf("a participant from node %s moved %d times, want %d", first[participant], n, want)
		}
	}
}

// A node that has just started has no network coordinates yet, so only its direct peers know the RTT to it. It still
// receives the participants of a draining node in another region.
func TestRestartedNodeWithoutCoordinates(t *testing.T) {
	now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	old := now.Add(-240 * time.Hour)
	v := view.Snapshot{
		Self: "marseille", At: now,
		Nodes: []view.Node{
			{Name: "lyon", Region: "lyon", Started: old, State: view.Draining},
			{Name: "marseille", Region: "marseille", Started: old},
			{Name: "paris", Region: "paris", Started: now.Add(-5 * time.Second)},
		},
		RTT: map[[2]string]time.Duration{
			view.Pair("marseille", "lyon"): 5 * time.Millisecond, view.Pair("marseille", "paris"): 10 * time.Millisecond,
		},
	}
	room := &meshpb.Room{Name: "standup", Serving: map[string]*meshpb.NodeList{}}
	for _, n := range v.Nodes {
		room.Serving[n.Region] = &meshpb.NodeList{Nodes: []string{n.Name}}
	}
	req := Request{Room: "standup", Region: "lyon", Entry: "marseille", Avoid: []string{"lyon"}}
	if plan, err := Join(v, room, req); err != nil || plan.Node != "paris" {
		t.Errorf("%v in %+v", err, Explain(v, room, req))
	}
}
