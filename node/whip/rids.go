package whip

import (
	"slices"
	"strconv"
	"strings"

	"maille/node/rtc/sdp"
)

// ridNames lists common naming schemes for simulcast encodings, lowest resolution first.
var ridNames = [][]string{{"q", "h", "f"}, {"l", "m", "h"}, {"low", "mid", "high"}, {"low", "medium", "high"}}

// sortRids orders a media section's simulcast encodings as LiveKit's clients do, lowest resolution first. It returns
// their rids, or nil if the section does not use simulcast.
//
// Few offers state the resolution (max-width, RFC 8851 section 5). Without it, well-known names determine the order.
// Failing that, the offer is assumed to list the most preferred encoding first (RFC 8853 section 5.1). OBS names its
// encodings 0, 1 and 2, largest first.
func sortRids(s *sdp.Section) []string {
	if len(s.Rids) < 2 {
		return nil
	}
	var names []string
	for _, known := range ridNames {
		if !slices.ContainsFunc(s.Rids, func(rid string) bool { return !slices.Contains(known, rid) }) {
			names = known
		}
	}
	size := func(l sdp.Line) int {
		if w := maxWidth(l); w > 0 {
			return w
		}
		return slices.Index(names, ridOf(l))
	}
	var encodings, rest []sdp.Line
	for _, l := range s.Lines {
		if l.Key == "a=rid" {
			encodings = append(encodings, l)
		} else {
			rest = append(rest, l)
		}
	}
	slices.Reverse(encodings)
	slices.SortStableFunc(encodings, func(a, b sdp.Line) int { return size(a) - size(b) })
	s.Lines = append(rest, encodings...)
	var rids []string
	for _, l := range encodings {
		rids = append(rids, ridOf(l))
	}
	return rids
}

func ridOf(l sdp.Line) string {
	rid, _, _ := strings.Cut(l.Value, " ")
	return rid
}

// maxWidth returns the max-width of an a=rid line, 0 if it has none.
func maxWidth(l sdp.Line) int {
	_, value, _ := strings.Cut(l.Value, "max-width=")
	value, _, _ = strings.Cut(value, ";")
	n, _ := strconv.Atoi(value)
	return n
}
