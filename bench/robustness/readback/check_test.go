package readback

import (
	"bytes"
	"slices"
	"testing"
	"time"

	"maille/bench/robustness/history"
	"maille/node/egress/file"
	"maille/proto/livekit"
	"maille/relay/codec"
)

const second = time.Second

// frames returns the audio and video that ann sends in a period. Video starts with a keyframe.
func frames(from, to time.Duration) (all []Counter) {
	for at, kind := from, Keyframe; at < to; at, kind = at+FrameInterval, Delta {
		seq := uint16(at / FrameInterval)
		all = append(all, Counter{seq, "ann", Audio, at}, Counter{seq, "ann", kind, at})
	}
	return all
}

func media(start, end time.Duration, counters []Counter) Media {
	m := Media{Size: 1000, Duration: end - start, VideoTracks: 1}
	for _, c := range counters {
		m.Samples = append(m.Samples, Sample{c, c.Sent - start})
	}
	return m
}

// failover returns a correct recording from 3 s to 30 s, in two files, on a clock that is two minutes fast.
func failover() Recording {
	const clock = int64(2 * time.Minute)
	first, last := frames(3*second, 10*second), frames(20*second, 30*second)
	r := Recording{
		Origin: 3 * second, Stop: 30 * second, Sent: slices.Concat(first, frames(10*second, 20*second), last),
		Files:  map[string]Media{"a": media(3*second, 10*second, first), "b": media(20*second, 30*second, last)},
		Chunks: make(map[Counter]string), Versions: make(map[string][]Media),
		Info: &livekit.EgressInfo{
			Status: livekit.EgressStatus_EGRESS_COMPLETE, Details: "End reason: stopped. Missing media: 10.2s at 6.9s",
			StartedAt: clock + int64(3*second), EndedAt: clock + int64(30*second),
			FileResults: []*livekit.FileInfo{
				{Location: "a", Size: 1000, StartedAt: clock + int64(3*second), Duration: int64(7 * second)},
				{Location: "b", Size: 1000, StartedAt: clock + int64(20*second), Duration: int64(10 * second)},
			},
		},
	}
	for _, c := range slices.Concat(first, last) {
		r.Chunks[c] = "chunk"
	}
	return r
}

func invariants(report history.Report) (violated []history.Invariant) {
	for _, v := range report.Violations {
		violated = append(violated, v.Invariant)
	}
	return slices.Compact(violated)
}

func TestCheck(t *testing.T) {
	edit := func(change func(*Media)) func(*Recording) {
		return func(r *Recording) {
			m := r.Files["a"]
			change(&m)
			r.Files["a"] = m
		}
	}
	delay := func(frozen bool, dated time.Duration) func(*Recording) {
		return func(r *Recording) {
			r.Delays.Add(history.Event{At: 3 * history.Second, Until: 8 * history.Second}, frozen)
			r.Files["a"].Samples[0].Offset = dated - r.Origin
		}
	}
	store := func(c Counter) func(*Recording) { return func(r *Recording) { r.Chunks[c] = "chunk" } }
	storeFrozen := func(sent time.Duration) func(*Recording) {
		return func(r *Recording) {
			r.Delays.Add(history.Event{Node: "n1", At: 10 * history.Second, Until: 25 * history.Second}, true)
			r.Chunks[Counter{0, "ann", Audio, sent}] = "chunk"
		}
	}
	takeOver := func(node string, at time.Duration) func(*Recording) {
		return func(r *Recording) {
			storeFrozen(18 * second)(r)
			r.Takeovers = []Takeover{{node, at}}
		}
	}
	replay := func(from int, interval time.Duration) func(*Recording) {
		return edit(func(m *Media) {
			var again []Sample
			for i := from; i <= 3; i += 2 { // the first two video frames
				offset := m.Samples[3].Offset + time.Duration(len(again)+1)*interval
				again = append(again, Sample{m.Samples[i].Counter, offset})
			}
			m.Samples = slices.Insert(m.Samples, 4, again...)
		})
	}
	details := func(text string) func(*Recording) { return func(r *Recording) { r.Info.Details = text } }
	replace := func(unconditional bool, versions ...string) func(*Recording) {
		return func(r *Recording) {
			r.Unconditional = unconditional
			for _, name := range versions {
				r.Versions["b"] = append(r.Versions["b"], r.Files[name])
			}
		}
	}
	for _, tt := range []struct {
		name   string
		change func(*Recording)
		want   history.Invariant
	}{
		{"correct", func(*Recording) {}, ""},
		{"stored audio is lost", store(Counter{24, "ann", Audio, 12 * second}), history.Preserved},
		{"a stored keyframe is lost", store(Counter{24, "ann", Keyframe, 12 * second}), history.Preserved},
		{"the next video frame is lost", store(Counter{20, "ann", Delta, 10 * second}), history.Preserved},
		{"an undecodable frame is lost", store(Counter{24, "ann", Delta, 12 * second}), ""},
		{"a frame at the stop is lost", store(Counter{60, "ann", Audio, 29900 * time.Millisecond}), ""},
		{"a frame just before the next file is lost", store(Counter{39, "ann", Audio, 19 * second}), history.Preserved},
		{"a frozen node had that frame", storeFrozen(19 * second), ""},
		{"it had an earlier frame", storeFrozen(18 * second), history.Preserved},
		{"it took over while frozen", takeOver("n1", 19*second), ""},
		{"it took over before it froze", takeOver("n1", 5*second), history.Preserved},
		{"another node took over", takeOver("n2", 19*second), history.Preserved},
		{"an unlisted file has more", func(r *Recording) {
			r.Versions["c"] = []Media{media(0, 20*second, frames(12*second, 13*second))}
		}, history.Preserved},
		{"a file is dated wrongly", func(r *Recording) {
			r.Info.FileResults[1].StartedAt += int64(2 * second)
		}, history.Timeline},
		{"a frozen node dates a frame at its thaw", delay(true, 8*second), ""},
		{"it dates the frame after its thaw", delay(true, 10*second), history.Timeline},
		{"another fault does not delay a frame so long", delay(false, 8*second), history.Timeline},
		{"a frame is repeated", edit(func(m *Media) { m.Samples = append(m.Samples, m.Samples[0]) }), history.Timeline},
		{"the video since a keyframe is replayed at once", replay(1, time.Millisecond), ""},
		{"it is replayed at its own speed", replay(1, FrameInterval), history.Timeline},
		{"the replay has no keyframe", replay(3, time.Millisecond), history.Timeline},
		{"replaced by more", replace(false, "a", "b"), ""},
		{"replaced by less for a while", replace(false, "b", "a", "b"), history.Replacement},
		{"the same without conditional writes", replace(true, "b", "a", "b"), ""},
		{"never repaired", replace(true, "b", "a"), history.Replacement},
		{"chunks are left", func(r *Recording) { r.Unfinished = []string{"chunk"} }, history.Cleanup},
		{"not ended", func(r *Recording) { r.Info.Status = livekit.EgressStatus_EGRESS_ENDING }, history.Result},
		{"a file does not exist", func(r *Recording) {
			r.Info.FileResults = append(r.Info.FileResults, new(livekit.FileInfo))
		}, history.Result},
		{"wrong size", edit(func(m *Media) { m.Size++ }), history.Result},
		{"wrong duration", edit(func(m *Media) { m.Duration += second }), history.Result},
		{"two video tracks", edit(func(m *Media) { m.VideoTracks++ }), history.Playable},
		{"unreadable", edit(func(m *Media) { m.Err = errTruncated }), history.Playable},
		{"no gap is reported", details("End reason: stopped"), history.Gaps},
		{"half of the gap is reported", details("End reason: stopped. Missing media: 5s at 7s"), history.Gaps},
		{"a gap is invented", details("End reason: stopped. Missing media: 10s at 7s, 3s at 20s"), history.Gaps},
		{"malformed gaps", details("End reason: stopped. Missing media: some"), history.Gaps},
		{"a gap before the stop is not reported", func(r *Recording) {
			r.Stop, r.Sent = 40*second, append(r.Sent, frames(30*second, 40*second)...)
		}, history.Gaps},
		{"the publisher was muted", func(r *Recording) {
			r.Info.Details = "End reason: stopped"
			r.Sent = slices.DeleteFunc(r.Sent, func(c Counter) bool { return r.Chunks[c] == "" })
		}, ""},
	} {
		r, report := failover(), history.Report{Counts: make(history.Counts)}
		tt.change(&r)
		Check(r, &report)
		if got := invariants(report); len(got) > 1 || append(got, "")[0] != tt.want {
			t.Errorf("%s: got %v, want %q", tt.name, report.Violations, tt.want)
		}
	}
}

func TestParse(t *testing.T) {
	counters := []Counter{{1, "ann", Audio, second}, {2, "ann", Audio, 9 * second}}
	var samples []file.Sample
	for _, c := range counters {
		payload := "\x78" + string(make([]byte, 300)) + c.String() // more than one Ogg segment
		samples = append(samples, file.Sample{Track: 1, Time: c.Sent, Key: true, Data: []byte(payload)})
	}
	tracks := []file.Track{{Number: 1, Codec: codec.Opus}, {Number: 2, Codec: codec.VP8}, {Number: 3, Codec: codec.VP9}}
	for videoTracks, kind := range []file.Kind{file.Ogg, file.WebM, file.WebM} {
		var body bytes.Buffer
		joined, err := file.Join(slices.Values(samples), tracks[:1+videoTracks], kind, 10*second, &body)
		if err != nil {
			t.Fatal(err)
		}
		content := slices.Concat(joined.Head, body.Bytes())
		m, want := Parse(content), media(0, 10*second, counters)
		if m.Err != nil || m.Duration != want.Duration || m.VideoTracks != videoTracks ||
			!slices.Equal(m.Samples, want.Samples) {
			t.Errorf("%s with %d video tracks: got %+v", kind, videoTracks, m)
		}
		for _, size := range []int{0, 10, len(content) / 2, len(content) - 1} {
			if Parse(content[:size]).Err == nil {
				t.Errorf("%s: the first %d bytes pass for a file", kind, size)
			}
		}
	}
}

func TestCheckTranscript(t *testing.T) {
	// Word 2 is spoken 4 s into the run, and word 5 after 10 s.
	const onTime, onFastClock = `"started":"2000-01-01T00:00:03Z",`, `"started":"2000-01-01T00:02:03Z",`
	const word2, word5 = `{"start":1,"end":1.5,"text":"word002"}`, `{"start":7,"end":7.5,"text":"word005"}`
	const lateWord5 = `{"start":127,"end":127.5,"text":"word005"}`
	for _, tt := range []struct {
		name, header, segments string
		versions               []int
		fails                  bool
	}{
		{"correct", onTime, word2 + "," + word5, []int{1, 2}, false},
		{"on the wrong clock throughout", onFastClock, word2 + "," + word5, []int{2}, false},
		{"not on its recording's clock", onFastClock + `"recording":"EG_1",`, word2 + "," + word5, []int{2}, true},
		{"on two clocks", onTime, word2 + "," + lateWord5, []int{2}, true},
		{"a word is lost", onTime, word2, []int{1}, true},
		{"a word is repeated", onTime, word2 + "," + word5 + "," + word5, []int{3}, true},
		{"replaced by less", onTime, word2 + "," + word5, []int{2, 1, 2}, true},
	} {
		report := history.Report{Counts: make(history.Counts)}
		CheckTranscript(Transcript{
			Start: time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC), Skew: 2 * time.Minute,
			RecordingSkew: map[string]time.Duration{"EG_1": 0}, Stored: map[int]string{2: "journal", 5: "journal"},
			Versions: map[string][]int{"a": tt.versions},
			Files:    map[string][]byte{"a": []byte("{" + tt.header + `"segments":[` + tt.segments + "]}")},
		}, &report)
		if (len(report.Violations) > 0) != tt.fails {
			t.Errorf("%s: got %v", tt.name, report.Violations)
		}
	}
}
