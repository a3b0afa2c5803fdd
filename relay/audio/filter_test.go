package audio

import (
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"

	_ "maille/bench/fixedseed"
	"maille/relay"
)

// meeting simulates a room on two nodes. Track i is published on node i%2 and relayed to the other one.
type meeting struct {
	slots  int
	gates  [2][]*Gate
	sinks  [2][Silent + 1][][]*subscription // by node, layer and track
	frames int
	packet relay.Packet

	crossed, offered int // packets sent over the link, and packets offered to a filter
}

type subscription struct {
	*Filter
	track  int
	passed int // the last frame that passed, or 0
	gaps   int // frames that the subscriber would report as lost
}

func newMeeting(slots, tracks, tracksPerOwner int) *meeting {
	m := &meeting{slots: slots}
	for node := range m.gates {
		shortlist := NewRanking(ShortlistSize(slots))
		for i := range tracks {
			m.gates[node] = append(m.gates[node], NewGate(shortlist.Add(fmt.Sprint(i/tracksPerOwner), i%2 != node), nil))
		}
		for layer := range m.sinks[node] {
			m.sinks[node][layer] = make([][]*subscription, tracks)
		}
	}
	return m
}

func (m *meeting) subscribe(node int, tracks []int) (subs []*subscription) {
	r := NewRanking(m.slots)
	for _, i := range tracks {
		s := &subscription{Filter: NewFilter(r, m.gates[node][i]), track: i}
		subs = append(subs, s)
		m.sinks[node][Loud][i] = append(m.sinks[node][Loud][i], s)
		if len(m.gates[node])-len(tracks) > Spare {
			m.sinks[node][Silent][i] = append(m.sinks[node][Silent][i], s)
		}
	}
	return subs
}

// speak sends one frame of every track. Sequence numbers wrap after a second.
func (m *meeting) speak(levels []uint8) {
	m.frames++
	p := &m.packet
	for i, level := range levels {
		p.Seq, p.Arrived = uint16(m.frames-50), 1e12+int64(m.frames)*frame
		p.Temporal, p.Omitted, p.HasLevel, p.Level = Loud, 0, true, syllables(level, m.frames)
		m.deliver(i%2, i)
		if far := 1 - i%2; len(m.sinks[far][p.Temporal][i]) > 0 {
			m.crossed++
			m.deliver(far, i)
		}
	}
}

func (m *meeting) deliver(node, track int) {
	p := &m.packet
	m.gates[node][track].Classify(p)
	for _, s := range m.sinks[node][p.Temporal][track] {
		m.offered++
		if pass, resumed := s.Pass(p); pass {
			if s.passed > 0 && !resumed {
				s.gaps += max(0, m.frames-s.passed-1-int(p.Omitted))
			}
			s.passed = m.frames
		}
	}
}

func (m *meeting) heard(subs []*subscription) (tracks []int) {
	for _, s := range subs {
		if s.passed == m.frames {
			tracks = append(tracks, s.track)
		}
	}
	return tracks
}

func indexes(n int) (out []int) {
	for i := range n {
		out = append(out, i)
	}
	return out
}

// Whatever a subscriber is subscribed to, and on whichever node, it hears as many of its audible tracks as it has slots,
// without sequence number gaps. No suppressed track is clearly louder than a forwarded one, unless ownerShare applies.
func TestSubscribersHearTheirLoudest(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		slots, tracks := rapid.IntRange(1, 4).Draw(t, "slots"), rapid.IntRange(1, 12).Draw(t, "tracks")
		perOwner := rapid.SampledFrom([]int{1, 2, 12}).Draw(t, "tracks per owner")
		m := newMeeting(slots, tracks, perOwner)
		var subscribers [][]*subscription
		for excluded := range tracks {
			order := rapid.Permutation(indexes(tracks)).Draw(t, "order")
			subscribers = append(subscribers, m.subscribe(rapid.IntRange(0, 1).Draw(t, "node"), order[excluded:]))
		}
		for range 3 {
			levels := rapid.SliceOfN(rapid.SampledFrom([]uint8{16, 24, 32, 40, 48, silence}), tracks, tracks).Draw(t, "levels")
			for n := range 400 {
				m.speak(levels)
				for _, subs := range subscribers {
					heard := m.heard(subs)
					if len(heard) > slots+Overlap {
						t.Fatalf("%v are forwarded", heard)
					}
					for _, s := range subs {
						if s.gaps > 0 {
							t.Fatalf("track %d has a gap", s.track)
						}
						// The peaks of the previous turn take up to 6 s to decay.
						settled, unopposed := n >= 375, len(subs) <= slots
						if !settled && !unopposed || levels[s.track] == silence || s.passed == m.frames {
							continue
						}
						quieter := slices.ContainsFunc(heard, func(i int) bool { return levels[i] > levels[s.track] })
						if len(heard) < slots || quieter && (perOwner != 2 || slots != 2) {
							t.Fatalf("frame %d: track %d is suppressed for a subscriber of %d tracks that hears %v", n, s.track, len(subs), heard)
						}
					}
				}
			}
		}
	})
}

// The second stage and the link add nothing to the delays in TestOnset.
func TestOnsetForSubscribers(t *testing.T) {
	for others, want := range map[uint8]int{silence: 1, 58: 1, 40: 2} {
		for _, subscribed := range []int{5, 12} {
			m, levels := newMeeting(Default, 12, 1), slices.Repeat([]uint8{others}, 12)
			near, far := m.subscribe(0, indexes(subscribed)), m.subscribe(1, indexes(subscribed))
			levels[0] = silence
			for range 100 {
				m.speak(levels)
			}
			levels[0] = 25
			for n := 1; n < 100; n++ {
				if m.speak(levels); n >= want && min(near[0].passed, far[0].passed) != m.frames {
					t.Fatalf("others at -%d dBov, %d subscriptions: packet %d is suppressed", others, subscribed, n)
				}
			}
		}
	}
}

func TestFilterLeaveFreesTheSlot(t *testing.T) {
	m := newMeeting(1, 2, 1)
	subs := m.subscribe(0, indexes(2))
	m.speak([]uint8{20, 40})
	subs[0].Leave()
	m.speak([]uint8{silence, 40})
	if got := m.heard(subs); !slices.Equal(got, []int{1}) {
		t.Errorf("%v are forwarded, want the remaining track", got)
	}
}

// The packets omitted before a subscriber became selective do not count as lost, but later ones do.
func TestFilterTellsOmissionFromLoss(t *testing.T) {
	g := NewGate(NewRanking(1).Add("a", true), nil)
	f := NewFilter(NewRanking(1), g)
	for _, step := range []struct {
		seq     uint16
		layer   uint8
		resumed bool
	}{{1, Loud, false}, {3, Loud, false}, {8, Silent, true}, {11, Silent, false}, {40, Silent, true}} {
		p := &relay.Packet{Seq: step.seq, Temporal: step.layer, Arrived: 1e12 + int64(step.seq)*frame, HasLevel: true, Level: 30}
		g.Classify(p)
		if pass, resumed := f.Pass(p); !pass || resumed != step.resumed {
			t.Errorf("%+v: pass %v, resumed %v", step, pass, resumed)
		}
	}
}

// An unranked track passes although all slots are taken, except while it is muted.
func TestFilterPassesUnrankedTracks(t *testing.T) {
	full := NewRanking(1)
	full.Add("a", false).Hear(1e12, 20)
	for name, g := range map[string]*Gate{"no voice": NewGate(nil, nil), "no levels": NewGate(full.Add("b", false), nil)} {
		f := NewFilter(full, g)
		for seq, muted := range []bool{false, true, false} {
			p := &relay.Packet{Seq: uint16(seq), Arrived: 1e12}
			g.Mute(muted)
			g.Classify(p)
			if pass, _ := f.Pass(p); pass == muted {
				t.Errorf("%s, muted %v: pass is %v", name, muted, pass)
			}
		}
	}
}

// largeMeeting has four speakers. The other microphones are open and send noise without DTX.
func largeMeeting(tracks, subscribed, listeners int) (*meeting, []uint8) {
	m, levels := newMeeting(Default, tracks, 1), slices.Repeat([]uint8{58}, tracks)
	copy(levels, []uint8{20, 24, 28, 32})
	for i := range listeners {
		m.subscribe(i%2, indexes(subscribed))
	}
	return m, levels
}

func TestLargeMeetingCost(t *testing.T) {
	const listeners, limit = 100, Default + Spare + Overlap
	m, levels := largeMeeting(150, 149, listeners)
	if got := testing.AllocsPerRun(200, func() { m.speak(levels) }); got > 0 {
		t.Errorf("%v allocations per frame", got)
	}
	if crossed, offered := m.crossed/m.frames, m.offered/m.frames/listeners; crossed > limit || offered > limit {
		t.Errorf("%d tracks cross the link and %d are offered to each listener, want at most %d", crossed, offered, limit)
	}
}

// BenchmarkSelection measures 20 ms of audio selection for 1,000 listeners.
func BenchmarkSelection(b *testing.B) {
	for _, c := range [][2]int{{15, 15}, {150, 150}, {150, 1}, {150, 140}} {
		b.Run(fmt.Sprintf("tracks=%d/subscribed=%d", c[0], c[1]), func(b *testing.B) {
			m, levels := largeMeeting(c[0], c[1], 1000)
			for b.Loop() {
				m.speak(levels)
			}
			b.ReportMetric(float64(m.crossed)/float64(m.frames), "tracks/link")
		})
	}
}
