package rtc

import (
	"testing"

	"maille/relay"
)

func TestFreshSectionsAreReusedAtTheLimit(t *testing.T) {
	p := &Peer{role: Downlink, options: Options{FreshSections: true}}
	p.initParts()
	for i := range 2 * freshSectionsLimit {
		sub := &Subscriber{peer: p, down: Down{Kind: relay.Video}}
		p.down.unassigned = append(p.down.unassigned, sub)
		p.down.freeSections(false)
		p.down.assignSections()
		if want := min(i+1, freshSectionsLimit); sub.section == nil || len(p.sections) != want {
			t.Fatalf("track %d has m-line %v out of %d, want one out of %d", i, sub.section, len(p.sections), want)
		}
		sub.leave()
	}
}
