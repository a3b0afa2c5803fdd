package metrics

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"maille/mesh/view"
	"maille/relay/link"
)

func TestLargeClusterGroupsPeersByRegion(t *testing.T) {
	src := mesh(maxUngroupedNodes) // n0 has no link, and each other peer has sent 7 packets
	nodes := []view.Node{{Name: "self", Region: "east"}}
	for i := range maxUngroupedNodes {
		nodes = append(nodes, view.Node{Name: fmt.Sprint("n", i), Region: []string{"east", "west"}[i%2]})
	}
	slices.SortFunc(nodes, func(a, b view.Node) int { return strings.Compare(a.Name, b.Name) })
	visible := maxUngroupedNodes
	src.Members = func() view.Snapshot { return view.Snapshot{Nodes: nodes[:visible]} }
	m, links := start(src), src.Links()
	expect := func(when string, lines ...string) string {
		t.Helper()
		text := scrapeText(t, m)
		for _, line := range lines {
			if !strings.Contains(text, "\n"+line+"\n") {
				t.Errorf("%s: no line %s", when, line)
			}
		}
		return text
	}
	expect("at the limit", `maille_link_packets_total{direction="in",peer="n1"} 7`)

	visible++
	links["n3"].RTT = 90 * time.Millisecond
	text := expect("above the limit",
		`maille_link_packets_total{direction="in",peer="west/*"} 112`, `maille_link_packets_total{direction="in",peer="east/*"} 105`,
		`maille_link_rtt_seconds{peer="west/*"} 0.09`, `maille_link_lanes{peer="west/*"} 16`,
		`maille_link_up{peer="east/*"} 1`, `maille_link_up{peer="n0"} 0`)
	if n := strings.Count(text, `peer="n`); n != 1 {
		t.Errorf("%d series name a peer, want only the link that is down", n)
	}

	visible--
	links["n1"] = &link.Stats{Received: link.Traffic{Packets: 2}} // a new session
	links["n3"].Received.Packets += 10
	links["n5"] = nil
	expect("after links have failed", `maille_link_packets_total{direction="in",peer="west/*"} 124`, `maille_link_up{peer="n5"} 0`)
}
