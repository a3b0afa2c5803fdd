package main

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"maille/mesh/view"
	"maille/node/admin/summary"
	adminpb "maille/proto/admin"
)

const (
	// roomListLimit is the number of rooms up to which status lists them all: about one screen.
	roomListLimit = 50
	// summaryRowLimit is the length of a shortened list of rooms, links or problems, so that a summary of 20 regions
	// still fits on a screen.
	summaryRowLimit = 10
)

// printOverview prints a small cluster in full, and a summary of a large one. It sorts and shortens the lists in s.
func printOverview(w io.Writer, s *adminpb.StatusResponse) error {
	if s.RoomsTotal > roomListLimit {
		slices.SortStableFunc(s.Rooms, func(a, b *adminpb.RoomStatus) int { return cmp.Compare(b.Participants, a.Participants) })
		s.Rooms = s.Rooms[:min(len(s.Rooms), summaryRowLimit)]
	} else {
		slices.SortFunc(s.Rooms, func(a, b *adminpb.RoomStatus) int { return strings.Compare(a.Name, b.Name) })
	}
	if !summary.Large(s) {
		return printStatus(w, s)
	}
	printHeader(w, s)
	if rest := len(s.Problems) - summaryRowLimit; rest > 0 {
		s.Problems = append(s.Problems[:summaryRowLimit], &adminpb.Problem{Text: fmt.Sprintf("and %d more; to list them:  maille status --all", rest)})
	}
	printAdvice(w, s)
	for _, section := range []func(io.Writer, *adminpb.StatusResponse) error{printRegions, printRooms, printUnhealthyLinks} {
		fmt.Fprintln(w)
		if err := section(w, s); err != nil {
			return err
		}
	}
	fmt.Fprintln(w, "\nto list every node, room and problem:  maille status --all")
	return nil
}

// nodeTotals sums the load of a set of nodes.
type nodeTotals struct {
	nodes, serving  int
	clients, tracks uint32
	bitsOut         float64
	busiest         *adminpb.NodeStatus
}

func (t *nodeTotals) add(n *adminpb.NodeStatus) {
	t.nodes++
	if n.Stale || n.Silent { // its last known load is out of date
		return
	}
	if n.State == view.Serving.String() && n.Raft != "none" {
		t.serving++
	}
	t.clients, t.tracks, t.bitsOut = t.clients+n.Participants, t.tracks+n.Tracks, t.bitsOut+n.BitsOut
	if t.busiest == nil || n.Cpu > t.busiest.Cpu {
		t.busiest = n
	}
}

func (t nodeTotals) cells(name string) []any {
	serving, busiest := fmt.Sprintf("%d/%d", t.serving, t.nodes), "-"
	if t.serving < t.nodes {
		serving += " !"
	}
	if t.busiest != nil {
		busiest = fmt.Sprintf("%.0f%% on %s", t.busiest.Cpu*100, t.busiest.Name)
	}
	return []any{name, serving, t.clients, t.tracks, fmt.Sprintf("%.0f", t.bitsOut/1e6), busiest}
}

// printRegions prints one row for each region, with "!" if some of its nodes accept no participants.
func printRegions(w io.Writer, s *adminpb.StatusResponse) error {
	var total nodeTotals
	regions := make(map[string]nodeTotals)
	for _, n := range s.Nodes {
		if n.State == view.Left.String() {
			continue
		}
		name := cmp.Or(n.Region, "unknown")
		region := regions[name]
		region.add(n)
		regions[name] = region
		total.add(n)
	}
	return table(w, "REGION SERVING CLIENTS TRACKS MBIT/S-OUT MAX-CPU", func(row func(...any)) {
		for _, name := range slices.Sorted(maps.Keys(regions)) {
			row(regions[name].cells(name)...)
		}
		row(total.cells("(all)")...)
	})
}

// printUnhealthyLinks prints the worst links of the whole cluster. The columns are those of printLinks.
func printUnhealthyLinks(w io.Writer, s *adminpb.StatusResponse) (err error) {
	links := summary.UnhealthyLinks(s)
	total := max(len(links), int(s.UnhealthyLinks))
	links = links[:min(len(links), summaryRowLimit)]
	if total == 0 {
		fmt.Fprintln(w, "all links between responding nodes are healthy")
	} else {
		err = table(w, "UNHEALTHY-LINK STATE RTT LOSS DEMAND LIMIT", func(row func(...any)) {
			for _, l := range links {
				if !l.Up {
					row(l.Node+"->"+l.Peer, "DOWN", "-", "-", "-", "-")
					continue
				}
				row(l.Node+"->"+l.Peer, strings.TrimPrefix(summary.LinkProblem(l), "link_"), rtt(l.RttMs), fmt.Sprintf("%.2f%%", l.Loss*100), mbits(l.DemandBps), mbits(l.EstimateBps))
			}
		})
	}
	if rest := total - len(links); rest > 0 {
		fmt.Fprintf(w, "and %d more unhealthy links\n", rest)
	}
	printLinkErrors(w, s)
	return err
}
