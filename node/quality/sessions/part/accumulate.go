package part

import (
	"cmp"
	"slices"

	pb "maille/proto/sessions"
)

const (
	// findingLimit keeps the longest findings. A verdict names only one.
	findingLimit = 8
	// spanLimit keeps a timeline near 1 KiB, so that one response holds those of a large meeting.
	spanLimit = 64
	// spanGapMS is the longest gap within a span. It absorbs the rounding of sample times.
	spanGapMS = 1000
)

// Add accumulates a sample in the totals, findings and timeline of p, which may retain it.
func Add(p *pb.Session, s *pb.Sample) {
	t := &pb.Totals{SampledMs: int64(s.DurationMs), RttSumMs: int64(s.RttMs), RttSamples: int64(min(s.RttMs, 1))}
	switch s.Quality {
	case pb.Quality_FAIR:
		t.FairMs = t.SampledMs
	case pb.Quality_POOR:
		t.PoorMs = t.SampledMs
	}
	if p.Totals == nil {
		p.Totals = new(pb.Totals)
	}
	addTotals(p.Totals, t)
	if s.Quality != pb.Quality_GOOD {
		addFinding(p, &pb.Finding{Cause: s.Cause, Culprit: s.Culprit, FairMs: t.FairMs, PoorMs: t.PoorMs, Worst: s})
	}
	addSpan(p, &pb.Span{StartMs: s.TimeMs - t.SampledMs, EndMs: s.TimeMs, Quality: s.Quality, Cause: s.Cause})
}

func addTotals(sum, t *pb.Totals) {
	sum.SampledMs += t.GetSampledMs()
	sum.FairMs += t.GetFairMs()
	sum.PoorMs += t.GetPoorMs()
	sum.RttSumMs += t.GetRttSumMs()
	sum.RttSamples += t.GetRttSamples()
}

func addFinding(p *pb.Session, f *pb.Finding) {
	if i := slices.IndexFunc(p.Findings, func(g *pb.Finding) bool { return g.Cause == f.Cause && g.Culprit == f.Culprit }); i >= 0 {
		known := p.Findings[i]
		known.FairMs += f.FairMs
		known.PoorMs += f.PoorMs
		if cmp.Or(cmp.Compare(f.Worst.GetQuality(), known.Worst.GetQuality()), cmp.Compare(loss(f.Worst), loss(known.Worst))) > 0 {
			known.Worst = f.Worst
		}
	} else {
		// The new finding replaces the shortest one, or it could never grow to be the longest.
		p.Findings = append(p.Findings[:min(len(p.Findings), findingLimit-1)], f)
	}
	slices.SortStableFunc(p.Findings, func(a, b *pb.Finding) int {
		return cmp.Or(cmp.Compare(b.PoorMs, a.PoorMs), cmp.Compare(b.FairMs, a.FairMs))
	})
}

func loss(s *pb.Sample) uint32 {
	return max(s.GetUpLossPermille(), s.GetDownLossPermille(), s.GetLinkLossPermille(), s.GetSpeakerLossPermille())
}

func addSpan(p *pb.Session, s *pb.Span) {
	if n := len(p.Timeline); n > 0 {
		last := p.Timeline[n-1]
		if s.StartMs = max(s.StartMs, last.EndMs); s.StartMs >= s.EndMs { // parts overlap during a partition
			return
		}
		if last.Quality == s.Quality && last.Cause == s.Cause && s.StartMs-last.EndMs <= spanGapMS {
			last.EndMs = s.EndMs
			return
		}
	}
	if p.Timeline = append(p.Timeline, s); len(p.Timeline) > spanLimit {
		p.Timeline = joinShortest(p.Timeline)
	}
}

// joinShortest joins the two neighbours that are shortest together. It spares the last span, which is still growing.
func joinShortest(spans []*pb.Span) []*pb.Span {
	length := func(i int) int64 { return spans[i+1].EndMs - spans[i].StartMs }
	best := 0
	for i := range len(spans) - 2 {
		if length(i) < length(best) {
			best = i
		}
	}
	a, b := spans[best], spans[best+1]
	if a.EndMs = b.EndMs; b.Quality > a.Quality {
		a.Quality, a.Cause = b.Quality, b.Cause
	}
	return slices.Delete(spans, best+1, best+2)
}
