package rtc

import (
	"fmt"
	"runtime"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/pion/webrtc/v4"

	"maille/node/rtc/rtpio"
	"maille/relay"
	"maille/relay/track"
)

// manualMeeting has tracks without media, alternately audio and video, and a clock that only runJob advances.
type manualMeeting struct {
	clock  atomic.Int64
	engine *Engine
	tracks []*track.Track
}

func newManualMeeting(tracks int) *manualMeeting {
	m := new(manualMeeting)
	m.clock.Store(1e9)
	m.engine = &Engine{now: m.clock.Load}
	for i := range tracks {
		kind, mime := relay.Audio, webrtc.MimeTypeOpus
		if i%2 == 1 {
			kind, mime = relay.Video, webrtc.MimeTypeVP8
		}
		m.tracks = append(m.tracks, track.New(relay.TrackID(fmt.Sprint("TR_", i)), kind, mime, track.WithClock(m.engine.now)))
	}
	return m
}

// join returns a connected peer that subscribes to all tracks, and whose packets are discarded. The subscription to
// track i has SSRC 2i+1.
func (m *manualMeeting) join(t testing.TB, media *rtpio.Client) *Peer {
	p := &Peer{engine: m.engine, state: Connected, media: media}
	p.initParts()
	if media == nil {
		toNowhere(t, p)
	}
	formats := [2]binding{{pt: 111}, {pt: 96, rtx: 97}}
	for i, tr := range m.tracks {
		s, err := p.Subscribe(Down{Sid: tr.ID(), Kind: tr.Kind(), Mime: tr.Mime(), MaxTemporal: 3, Keep: true}, tr)
		if err != nil {
			t.Fatal(err)
		}
		b := formats[i%2]
		b.ssrc, b.rtxSSRC, b.usable, b.counters = uint32(2*i+1), uint32(2*i+2), true, new(counters)
		s.bind(&b)
	}
	p.path.start(true)
	p.down.startSubscribers()
	return p
}

// runJob runs the report job of each peer for the given time, and returns the peers that still have it scheduled.
func (m *manualMeeting) runJob(duration int64, peers ...*Peer) []*Peer {
	for range duration / int64(reportTick) {
		now, scheduled := m.clock.Add(int64(reportTick)), peers[:0]
		for _, p := range peers {
			if p.sendReports(now) != rtpio.Never {
				scheduled = append(scheduled, p)
			}
		}
		peers = scheduled
	}
	return peers
}

// cpuTime returns the CPU time of the process in seconds.
func cpuTime() float64 {
	var u syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &u)
	return float64(u.Utime.Nano()+u.Stime.Nano()) / 1e9
}

// BenchmarkQuietMeetings measures one second of the timers of 3,000 participants in meetings of 150, each subscribed to
// 149 tracks without media. With "one awake", each participant also has a subscription that keeps its job scheduled.
func BenchmarkQuietMeetings(b *testing.B) {
	const meetings, size = 20, 150
	media := newManualMeeting(0).join(b, nil).media
	var all [meetings]*manualMeeting
	var peers [meetings][]*Peer
	for i := range all {
		all[i] = newManualMeeting(size - 1)
		for range size {
			peers[i] = append(peers[i], all[i].join(b, media))
		}
	}
	run := func(b *testing.B, each func(*Peer)) {
		second := func() {
			for i, m := range all {
				for _, p := range peers[i] {
					each(p)
				}
				m.runJob(1e9, append([]*Peer(nil), peers[i]...)...)
			}
		}
		for range 2 * longPause / int64(1e9) {
			second()
		}
		b.ReportAllocs()
		runtime.GC()
		before := cpuTime()
		for b.Loop() {
			second()
		}
		b.ReportMetric(100*(cpuTime()-before)/float64(b.N), "%core")
	}
	b.Run("all asleep", func(b *testing.B) { run(b, func(*Peer) {}) })
	b.Run("one awake", func(b *testing.B) { run(b, func(p *Peer) { p.down.subs["TR_1"].Stalled(0, p.engine.now()) }) })
}
