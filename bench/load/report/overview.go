package report

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"maille/bench/load/result"
)

// overview is the top of report.html, for a reader who does not know WebRTC.
type overview struct {
	Class, Title         string
	Sentences            []string
	Figures              []figure
	Rankings             []ranking
	AudioLoss, VideoLoss string
}

type figure struct{ Value, Label, Detail string }

// ranking is a table of rooms or participants, worst first.
type ranking struct {
	Title   string
	Kinds   []result.Kind
	Rows    []result.Account
	Omitted int
}

func overviewOf(r *result.Result, s *Summary) overview {
	o := overview{Class: "good", Title: "Passed: the meetings met all their goals", Figures: figuresOf(r, s)}
	o.AudioLoss, o.VideoLoss = r.LossText(result.Audio), r.LossText(result.Video)
	switch missed := s.Verdict.Cause != ""; {
	case len(s.Tainted) > 0:
		o.Class, o.Title = "doubtful", "TAINTED: repeat this test before you rely on it"
		o.Sentences = []string{"The test itself was disturbed: " + s.Tainted[0] + "."}
		if !missed {
			o.Sentences = append(o.Sentences, "All goals were met nevertheless.")
		}
	case missed:
		o.Class, o.Title = "bad", "Failed: the meetings missed their goals"
	case len(s.Verdict.Checks) == 0:
		o.Title = "No goals were set"
	}
	if len(s.AcceptedTaints) > 0 {
		o.Sentences = append(o.Sentences, "The tester has accepted that "+s.AcceptedTaints[0]+".")
	}
	if d := r.Delivery; d != nil {
		o.Rankings = []ranking{rank("Rooms", d.Rooms, d.Total()), rank("Participants", d.Subscribers, d.Total())}
	}
	return o
}

func figuresOf(r *result.Result, s *Summary) []figure {
	joined := figure{Value: fmt.Sprintf("%d of %d", r.People.Joined, r.People.Planned), Label: "participants joined"}
	if s.JoinMS.Count > 0 {
		joined.Detail = "19 in 20 of them within " + formatMS(s.JoinMS.P95)
	}
	if r.Delivery == nil {
		return []figure{joined}
	}
	total, all := r.Delivery.Total(), r.Lines.Total()
	audio := figure{Value: product(total.Audio, total.TimelyAudio), Label: "of the speech was heard on time"}
	if all.AudioLatency.Count() > 0 {
		audio.Detail = "usually " + formatMS(ms(all.AudioLatency.At(50))) + " after it was sent"
	}
	video := figure{
		Value: product(total.Video, total.FrameRate, total.TimelyVideo), Label: "of the video was smooth and on time",
	}
	if all.Frames > 0 {
		video.Detail = fmt.Sprintf("at %.0f frames per second and %dp on average", all.FPS(), all.Height())
	}
	return []figure{joined, audio, video}
}

// product formats the share that has arrived, reduced by the shares of it that were good in other respects.
func product(arrived result.Amount, qualities ...result.Amount) string {
	for _, q := range qualities {
		if q.Expected > 0 {
			arrived.Received = int64(float64(arrived.Received) * q.Share())
		}
	}
	return arrived.Percent()
}

func rank(title string, accounts []result.Account, total result.Tally) ranking {
	rows := result.WorstFirst(accounts)[:min(len(accounts), worstLimit)]
	return ranking{title, total.Measured(), rows, len(accounts) - len(rows)}
}

// Line summarises the simulated participants with one kind of access line.
type Line struct {
	Name   string `json:"name"`
	People int    `json:"people"`
	result.Tally
	FPS            float64 `json:"fps"`
	Height         int64   `json:"height"` // of the mean frame, in pixels
	JoinMS         Times   `json:"join_ms"`
	AudioLatencyMS Times   `json:"audio_latency_ms"`
	VideoLatencyMS Times   `json:"video_latency_ms"`
	ChatLatencyMS  Times   `json:"chat_latency_ms"`
	SyncOffsetMS   Times   `json:"sync_offset_ms"`
	TurnLatencyMS  Times   `json:"turn_latency_ms"`
}

func summarizeLine(name string, l *result.Line) Line {
	return Line{
		Name: name, People: l.People, Tally: l.Tally, FPS: l.FPS(), Height: l.Height(), JoinMS: times(&l.Join),
		AudioLatencyMS: times(&l.AudioLatency), VideoLatencyMS: times(&l.VideoLatency),
		ChatLatencyMS: times(&l.ChatLatency), SyncOffsetMS: times(&l.SyncOffset),
		TurnLatencyMS: times(&l.TurnLatency),
	}
}

// SummarizeLines returns the worst line first.
func SummarizeLines(all result.Lines) (out []Line) {
	for _, name := range slices.Sorted(maps.Keys(all)) {
		out = append(out, summarizeLine(name, all[name]))
	}
	slices.SortStableFunc(out, func(a, b Line) int { return cmp.Compare(a.Lowest(), b.Lowest()) })
	return out
}
