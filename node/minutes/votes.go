package minutes

import (
	"context"
	"slices"
	"time"

	"maille/node/document"
	"maille/node/transcripts/transcript"
	"maille/node/util/pause"
	transcribepb "maille/proto/transcribe"
)

const (
	// voteDelay is how long after the last word a vote still belongs to the minutes, even if the transcript has ended
	// or its end is unknown.
	voteDelay = time.Minute
	// countTimeout is how long minutes wait for an open vote. The end of a meeting closes it within a few seconds.
	countTimeout  = 15 * time.Second
	countInterval = time.Second
)

// votesOf returns the polls and votes that were open during a transcript.
func (s *Service) votesOf(ctx context.Context, h *transcribepb.Header, doc *transcript.Document) []document.Vote {
	ctx, cancel := context.WithTimeout(ctx, countTimeout)
	defer cancel()
	from, to := periodOf(h, doc)
	for {
		votes := s.parts.Votes(h.Room, from, to)
		if !slices.ContainsFunc(votes, func(v document.Vote) bool { return v.Open }) {
			return votes
		}
		if !pause.For(ctx, countInterval) {
			return votes
		}
	}
}

func periodOf(h *transcribepb.Header, doc *transcript.Document) (from, to time.Time) {
	var last transcript.Seconds
	for _, segment := range doc.Segments {
		last = max(last, segment.End)
	}
	afterLastWord := doc.Started.Add(time.Duration(float64(last)*float64(time.Second)) + voteDelay)
	// doc.Started is that of a recording, which can have started after the transcript.
	return slices.MinFunc([]time.Time{doc.Started, time.UnixMilli(h.StartedMs)}, time.Time.Compare),
		slices.MaxFunc([]time.Time{doc.Ended, afterLastWord}, time.Time.Compare)
}
