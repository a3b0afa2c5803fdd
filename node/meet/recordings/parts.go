package recordings

import (
	"cmp"
	"slices"
	"time"

	"maille/node/egress/timeline"
	"maille/node/files"
	filespb "maille/proto/files"
)

// Values of Gap.Where.
const (
	beforeStart  = "before"
	withinFile   = "within"
	inOtherPart  = "covered"   // within the file, but another part has the media
	scattered    = "scattered" // the sum of the gaps for which the index has no room
	betweenParts = "between"   // from the end of the file to the start of the next part
	beforeEnd    = "after"
)

// Gap is media that a file of a recording lacks, or that no file has before or after it.
type Gap struct {
	Where     string  `json:"where"`
	AtS       float64 `json:"at_s"` // the position in the file
	DurationS float64 `json:"duration_s"`
}

func newGap(where string, at, length time.Duration) Gap {
	return Gap{where, at.Round(time.Millisecond).Seconds(), length.Round(time.Millisecond).Seconds()}
}

// withParts numbers the items that are files of one recording, and adds their gaps.
func withParts(items []Item, stored []*filespb.File) []Item {
	recordings, byID := make(map[string][]*filespb.File), make(map[string]*Item)
	for i := range items {
		byID[items[i].ID] = &items[i]
	}
	for _, f := range stored {
		if id := files.EgressID(f); id != "" {
			recordings[id] = append(recordings[id], f)
		}
	}
	for _, parts := range recordings {
		slices.SortStableFunc(parts, func(a, b *filespb.File) int { return cmp.Compare(a.StartedNs, b.StartedNs) })
		for i, gaps := range gapsOf(parts) {
			item := byID[files.Item(parts[i])]
			item.Missing = gaps
			if len(parts) > 1 {
				item.Part, item.Parts = i+1, len(parts)
			}
		}
	}
	return items
}

// gapsOf returns the gaps of each part of a recording. The parts must be sorted by their start, and may overlap.
func gapsOf(parts []*filespb.File) [][]Gap {
	var all []timeline.File
	started, ended := parts[0].StartedNs, int64(0)
	for _, f := range parts {
		all = append(all, files.Timeline(f))
		started = min(started, cmp.Or(f.Part.GetRecordingStartedNs(), started))
		ended = max(ended, f.Part.GetRecordingEndedNs())
	}
	out := make([][]Gap, len(parts))
	add := func(part int, where string, at, length time.Duration) {
		if length >= timeline.MinGap {
			out[part] = append(out[part], newGap(where, at, length))
		}
	}
	add(0, beforeStart, 0, time.Duration(parts[0].StartedNs-started))
	furthest := 0 // the part that ends last, of those so far
	endOf := func(part int) int64 { return parts[part].StartedNs + parts[part].DurationNs }
	for i, file := range all {
		add(furthest, betweenParts, all[furthest].Duration, time.Duration(parts[i].StartedNs-endOf(furthest)))
		for _, gap := range file.Gaps {
			where := withinFile
			if len(timeline.Missing(all, file.Start.Add(gap.From), file.Start.Add(gap.To))) == 0 {
				where = inOtherPart
			}
			add(i, where, gap.From, gap.Length())
		}
		add(i, scattered, 0, time.Duration(parts[i].Part.GetMissingNs())-file.Gaps.Total())
		if endOf(i) > endOf(furthest) {
			furthest = i
		}
	}
	add(furthest, beforeEnd, all[furthest].Duration, time.Duration(ended-endOf(furthest)))
	return out
}
