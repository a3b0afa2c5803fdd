package ledger

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"maille/bench/load/result"
	"maille/bench/load/script"
)

const (
	ramp, length  = 7 * time.Second, 40 * time.Second
	frameInterval = time.Second / 30
	step          = 100 * time.Millisecond
)

var regions = []string{"paris", "lyon"}

// server decides what passes from one member to another. The members 0 to 2 are in Paris, and 3 to 5 in Lyon. A nil
// function passes everything.
type server struct {
	audio, video, roster, chat        func(from, to int, at time.Duration) bool
	height                            func(from, to int) int
	chatDelay, audioDelay, videoDelay time.Duration
	chatOrder                         func(id int) []int // the messages that arrive in place of one
	skippedFrames                     int64              // after each that arrives
	lyonClock                         time.Duration      // how far it is ahead
	options                           Options
}

func (f server) transit(from, to int, delay time.Duration) time.Duration {
	return delay + time.Duration(to/3-from/3)*f.lyonClock
}

func passes(f func(from, to int, at time.Duration) bool, from, to int, at time.Duration) bool {
	return f == nil || f(from, to, at)
}

// receiver gets what the script sends and the server passes.
type receiver struct {
	server
	script *script.Script
	member int
	now    *time.Duration
}

func (r receiver) connected(from int, at time.Duration) bool {
	const joinTime = time.Second
	return r.script.PresentDuring(from, at-joinTime, at) && r.script.PresentDuring(r.member, at-joinTime, at)
}

func (r receiver) Heard(from int, slot int64) bool {
	at := time.Duration(slot) * script.SlotLength
	return r.script.Speaks(from, at) && r.connected(from, at) && passes(r.audio, from, r.member, at) &&
		r.audioDelay < AudioDeadline
}

func (r receiver) Playing(v script.Video) Playback {
	from, at := v.Member, *r.now
	p := Playback{360, int64(at/frameInterval) / (1 + r.skippedFrames), r.transit(from, r.member, r.videoDelay)}
	switch {
	case !r.script.CameraOn(from, at) || !r.connected(from, at) || !passes(r.video, from, r.member, at):
		p.Height = 0
	case r.height != nil:
		p.Height = r.height(from, r.member)
	}
	return p
}

func (r receiver) Lists(from int) bool {
	return r.connected(from, *r.now) && passes(r.roster, from, r.member, *r.now)
}

func meeting() script.Spec {
	spec := script.Spec{Seed: 1, Chat: 6 * time.Second}
	for i := range 6 {
		spec.Members = append(spec.Members, script.Member{
			Identity: fmt.Sprintf("%s-%d", regions[i/3], i%3), Region: i / 3, Arrival: time.Duration(i) * step,
			Subscribes: true, Camera: script.On, Microphone: []script.Device{script.On, script.Muted}[i%2],
		})
	}
	return spec
}

// run plays a meeting with one ledger for each region, like two load agents.
func (f server) run(spec script.Spec) *result.Result {
	out, s := new(result.Result), script.New(spec)
	for region := range regions {
		var now time.Duration
		o, part := f.options, new(result.Result)
		o.Layout, o.Heights, o.FrameInterval, o.End = "3x3", []int{180, 360, 540}, frameInterval, spec.End
		l := New(s, o)
		l.SetClocks(map[int]time.Duration{1: f.lyonClock})
		line := part.Lines.Named(regions[region])
		var subscribers []*Subscriber
		for member := 3 * region; member < 3*region+3; member++ {
			subscribers = append(subscribers, l.Add(member, receiver{f, s, member, &now}, line, func() {}))
		}
		l.Measure(ramp, ramp+length)
		for now = step; now <= ramp+length+TurnStartDeadline; now += step {
			for _, to := range subscribers {
				f.deliver(l, to, now)
			}
			l.Audit(now)
		}
		l.AuditRosters(now)
		part.Delivery = l.Delivery("room", regions)
		for _, to := range subscribers {
			audio, video, _, _ := to.Gaps()
			part.SoundGaps.Add(audio)
			part.PictureGaps.Add(video)
		}
		out.Merge(part)
	}
	return out
}

// deliver passes the chat and the speech of one step.
func (f server) deliver(l *Ledger, to *Subscriber, now time.Duration) {
	for _, m := range l.script.Messages(now-step-f.chatDelay, now-f.chatDelay) {
		ids := []int{m.ID}
		if f.chatOrder != nil {
			ids = f.chatOrder(m.ID)
		}
		for _, id := range ids {
			if m, _ := l.script.Message(id); passes(f.chat, m.Author, to.member, m.At) {
				l.Read(to, m, now)
			}
		}
	}
	for at := now - step; at < now; at += script.SlotLength {
		for _, from := range l.script.Speakers(nil, at-f.audioDelay) {
			if passes(f.audio, from, to.member, at) {
				l.Hear(to, from, at, f.transit(from, to.member, f.audioDelay))
				l.HearSlot(to, from, uint16((at-f.audioDelay)/script.SlotLength), at)
			}
		}
	}
}

func missedKinds(v result.Verdict) string {
	var kinds []string
	for _, c := range v.Checks {
		if !c.Met {
			kinds = append(kinds, c.Goal[:strings.IndexAny(c.Goal, ".<>")])
		}
	}
	return strings.Join(slices.Compact(kinds), " ")
}

func TestHealthyMeetingsReceiveEverything(t *testing.T) {
	for seed := range uint64(20) {
		spec := meeting()
		spec.Seed, spec.Return, spec.Mute = seed, 2*time.Minute, time.Minute
		spec.End = time.Duration(seed%2) * length
		r := server{chatDelay: time.Duration(seed) * step, lyonClock: time.Duration(seed%3) * time.Second}.run(spec)
		total := r.Delivery.Total()
		for _, k := range result.Kinds {
			if a := total.Of(k); a.Expected == 0 || a.Received != a.Expected {
				t.Errorf("seed %d: %s: %+v", seed, k, *a)
			}
		}
		if v := r.Verdict(nil); !v.Passed || len(v.Checks) != 18 || r.SoundGaps.Max()+r.PictureGaps.Max() > 0 {
			t.Errorf("seed %d: %+v", seed, v)
		}
	}
}

func TestExpectedAmounts(t *testing.T) {
	total := server{}.run(meeting()).Delivery.Total()
	const pairs = 6 * 5
	if got := total.Participants.Expected; got != pairs {
		t.Errorf("%d participants are expected, want %d", got, pairs)
	}
	if got, want := total.Video.Expected, pairs*length.Milliseconds(); got != want {
		t.Errorf("%d ms of video are expected, want %d", got, want)
	}
	if got, most := total.Audio.Expected, 5*length.Milliseconds(); got < most*3/4 || got > most {
		t.Errorf("%d ms of audio are expected, want nearly %d", got, most)
	}
}

func TestBrokenMeetingsFailAndAreNamed(t *testing.T) {
	sameRegion := func(from, to int, _ time.Duration) bool { return from/3 == to/3 }
	notToLyon := func(from, to int, _ time.Duration) bool { return from/3 == 1 || to/3 == 0 }
	notFrom := func(member int) func(int, int, time.Duration) bool {
		return func(from, _ int, _ time.Duration) bool { return from != member }
	}
	notTo := func(member int) func(int, int, time.Duration) bool {
		return func(_, to int, _ time.Duration) bool { return to != member }
	}
	for name, tc := range map[string]struct {
		server
		missed, named string
	}{
		"two unconnected servers": {
			server{audio: sameRegion, video: sameRegion, roster: sameRegion, chat: sameRegion},
			"participants audio video chat", "Worst routes: lyon to paris (0.00%), paris to lyon (0.00%).",
		},
		"one-way media": {
			server{audio: notToLyon, video: notToLyon}, "audio video", "Worst routes: paris to lyon (0.00%).",
		},
		"a silent speaker":     {server{audio: notFrom(4)}, "audio", "Worst publishers: lyon-1 (0.00%)."},
		"a deaf subscriber":    {server{audio: notTo(2)}, "audio", "Worst subscribers: paris-2 (0.00%)."},
		"a missing camera":     {server{video: notFrom(0)}, "video", "Worst publishers: paris-0 (0.00%)."},
		"a hidden participant": {server{roster: notFrom(5)}, "participants", "Worst publishers: lyon-2 (0.00%)."},
		"the lowest layer": {
			server{height: func(int, int) int { return 180 }}, "resolution", "Missing resolution: 0.0 of 1200.0 s",
		},
		"chat that one participant misses": {server{chat: notTo(3)}, "chat", "Worst subscribers: lyon-0 (0.00%)."},

		"a quarter of the frames": {server{skippedFrames: 3}, "frame_rate", "Low frame rate"},
		"half of the frames":      {server{skippedFrames: 1}, "frame_rate", "Low frame rate"},
		"video 5 s late":          {server{videoDelay: 50 * step}, "timely_video lip_sync", "Late video: 0.0 of"},
		"video 0.3 s late":        {server{videoDelay: 3 * step}, "lip_sync", "Bad lip sync: 0.0 of"},
		"audio 0.8 s late":        {server{audioDelay: 8 * step}, "timely_audio lip_sync", "Late audio: 0.0 of"},
		"chat 2.5 s late":         {server{chatDelay: 25 * step}, "timely_chat", "Late chat: 0 of"},
		"chat twice": {
			server{chatOrder: func(id int) []int { return []int{id, id} }}, "ordered_chat", "Repeated",
		},
	} {
		v := tc.run(meeting()).Verdict(nil)
		findings := strings.Join(v.Findings, "\n")
		if v.Passed || missedKinds(v) != tc.missed || !strings.Contains(findings, tc.named) {
			t.Errorf("%s: missed %q, want %q and %q in:\n%s", name, missedKinds(v), tc.missed, tc.named, findings)
		}
	}
}

func TestGapsThatAreOpenAtTheEndCount(t *testing.T) {
	const outage = 20 * time.Second
	early := func(_, _ int, at time.Duration) bool { return at < ramp+length-outage }
	r := server{audio: early, video: early}.run(meeting())
	// A subscriber misses no speech during pauses and its own turns.
	if got := r.SoundGaps.At(1); got < outage/2 || r.SoundGaps.Max() > outage {
		t.Errorf("audio gaps of %v to %v in an outage of %v", got, r.SoundGaps.Max(), outage)
	}
	if got := r.PictureGaps.At(1); (got - outage).Abs() > 2*step {
		t.Errorf("a video gap of %v, want %v", got, outage)
	}
}

func TestShortRostersNeedOnlyThePublishers(t *testing.T) {
	spec := meeting()
	for i := 1; i < len(spec.Members); i++ {
		spec.Members[i].Camera, spec.Members[i].Microphone = script.None, script.None
	}
	s, now := script.New(spec), time.Minute
	l := New(s, Options{Layout: "3x3", ShortRoster: true})
	l.Add(1, receiver{server{}, s, 1, &now}, new(result.Line), func() {})
	l.AuditRosters(now)
	if got := l.Delivery("room", regions).Total().Participants; got != (result.Amount{Expected: 1, Received: 1}) {
		t.Errorf("%+v, want the one publisher", got)
	}
}

func TestRequestedResolution(t *testing.T) {
	l := Ledger{options: Options{Heights: []int{180, 360, 540}}}
	for tile, want := range map[uint32]int{135: 180, 200: 180, 240: 360, 540: 540, 720: 540} {
		if got := l.wantedHeight(script.Size{Height: tile}); got != want {
			t.Errorf("a tile of %d lines wants %d, not %d", tile, want, got)
		}
	}
}
