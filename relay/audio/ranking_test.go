package audio

import (
	"math/rand/v2"
	"slices"
	"testing"

	"go.uber.org/goleak"
	"pgregory.net/rapid"

	_ "maille/bench/fixedseed"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const (
	frame   = 20 * int64(1e6) // duration of one Opus packet
	silence = 127
)

// testRoom simulates a room in which every voice sends a packet every 20 ms.
type testRoom struct {
	ranking *Ranking
	now     int64
	voices  []*Voice
	passes  []bool
	passing int // number of voices forwarded in the last frame

	startedAt []int64 // when forwarding of each voice started
	shortest  int64   // shortest forwarding period that ended while the voice was still loud
	changes   int     // number of times that forwarding of a voice started
}

func newTestRoom(slots, voices int) *testRoom {
	h := &testRoom{ranking: NewRanking(slots), now: 1e12, shortest: 1 << 62}
	for i := range voices {
		h.voices = append(h.voices, h.ranking.Add(string(rune('a'+i)), false))
	}
	h.passes, h.startedAt = make([]bool, voices), make([]int64, voices)
	return h
}

// speak feeds the ranking one packet from each voice, at the given levels.
func (h *testRoom) speak(level func(i int) uint8) {
	h.passing = 0
	for i, v := range h.voices {
		l := level(i)
		pass := v.Hear(h.now+int64(i), l)
		switch {
		case pass && !h.passes[i]:
			h.startedAt[i] = h.now
			h.changes++
		case !pass && h.passes[i] && l <= floor:
			h.shortest = min(h.shortest, h.now-h.startedAt[i])
		}
		h.passes[i] = pass
	}
	for _, v := range h.voices {
		if v.Passing(h.now + int64(len(h.voices))) {
			h.passing++
		}
	}
	h.now += frame
}

// full reports whether Overlap voices are being forwarded without a slot.
func (h *testRoom) full() bool {
	for _, l := range h.ranking.leaving {
		if l.voice == nil || l.until < h.now {
			return false
		}
	}
	return true
}

func (h *testRoom) loud() (out []int) {
	for i, pass := range h.passes {
		if pass {
			out = append(out, i)
		}
	}
	return out
}

// syllables modulates a level to resemble speech.
func syllables(level uint8, n int) uint8 {
	if n%25 >= 22 {
		return min(level+20, silence)
	}
	return level
}

// For any levels, no more than slots+Overlap voices are forwarded at a time, and each is forwarded for at least
// minPass.
func TestSlotLimitHolds(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		slots, voices := rapid.IntRange(1, 5).Draw(t, "slots"), rapid.IntRange(1, 12).Draw(t, "voices")
		h := newTestRoom(slots, voices)
		levels := rapid.SliceOfN(rapid.Uint8Range(0, silence), voices, voices)
		for range rapid.IntRange(1, 40).Draw(t, "turns") {
			now := levels.Draw(t, "levels")
			for range rapid.IntRange(1, 60).Draw(t, "frames") {
				h.speak(func(i int) uint8 { return now[i] })
				if h.passing > slots+Overlap {
					t.Fatalf("%d pass, %d slots", h.passing, slots)
				}
			}
		}
		if h.shortest < minPass-frame {
			t.Fatalf("a loud voice passed for %d ms only", h.shortest/1e6)
		}
	})
}

// A voice that is at least margin decibels louder than all others is forwarded starting with its second packet, unless
// too many slots are being reassigned. It continues to be forwarded until it becomes quieter.
func TestLoudestPasses(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		slots := rapid.IntRange(1, 4).Draw(t, "slots")
		h := newTestRoom(slots, slots+4)
		seed := rapid.Uint64().Draw(t, "seed")
		r := rand.New(rand.NewPCG(seed, 1))
		const loud, start = 20, 200
		entered, loudFor := false, 0
		begins := start + rapid.IntRange(0, 50).Draw(t, "begins")
		for n := range 1000 {
			full := h.full()
			h.speak(func(i int) uint8 {
				switch {
				case i > 0:
					return uint8(loud + margin + 1 + r.IntN(60))
				case n < begins:
					return silence
				}
				return syllables(loud, n-begins)
			})
			if n >= begins && syllables(loud, n-begins) == loud {
				loudFor++
			} else {
				loudFor = 0
			}
			entered = entered || h.passes[0]
			if !h.passes[0] && (entered || loudFor >= 2 && !full) {
				t.Fatalf("packet %d does not pass, entered: %v", n-begins+1, entered)
			}
		}
	})
}

// A new voice needs one packet to take a free slot or the slot of a voice that is not speaking, and two packets to
// displace a quieter speaker. A single click therefore cannot displace a speaker.
func TestOnset(t *testing.T) {
	for _, tc := range []struct {
		name   string
		others uint8
		level  uint8
		lasts  int // number of packets that the voice sends
		enters int // the packet that wins a slot, or 0 if none does
	}{
		{"free slot", silence, 40, 50, 1},
		{"soft voice, free slot", silence, 75, 50, 1},
		{"noise in all slots", 65, 30, 50, 1},
		{"soft voice over noise", 78, 60, 50, 2},
		{"speech in all slots", 40, 30, 50, 2},
		{"hardly louder", 40, 36, 50, 0},
		{"quieter", 40, 50, 50, 0},
		{"click", 40, 16, 1, 0},
	} {
		t.Run(tc.name, func(t *testing.T) {
			h := newTestRoom(3, 4)
			for n := range 100 {
				h.speak(func(i int) uint8 {
					if i == 3 {
						return silence
					}
					return syllables(tc.others, n)
				})
			}
			entered := 0
			for n := range 50 {
				h.speak(func(i int) uint8 {
					switch {
					case i < 3:
						return syllables(tc.others, n)
					case n < tc.lasts:
						return tc.level
					}
					return silence
				})
				if h.passes[3] && entered == 0 {
					entered = n + 1
				}
			}
			if entered != tc.enters {
				t.Errorf("passes from packet %d, want %d", entered, tc.enters)
			}
		})
	}
}

// A voice forwarded by another node displaces a quieter speaker on its first packet.
func TestOnsetOfRelayed(t *testing.T) {
	h := newTestRoom(3, 3)
	for n := range 100 {
		h.speak(func(i int) uint8 { return syllables(40, n) })
	}
	far := h.ranking.Add("far", true)
	if !far.Hear(h.now, 30) {
		t.Error("its first packet does not pass")
	}
}

// Voices of similar loudness do not displace each other.
func TestNoFlapping(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		const voices = 8
		h := newTestRoom(3, voices)
		level := rapid.Uint8Range(20, 40).Draw(t, "level")
		r := rand.New(rand.NewPCG(rapid.Uint64().Draw(t, "seed"), 0))
		for n := range 1000 {
			h.speak(func(i int) uint8 { return syllables(level+uint8(r.IntN(5)), n+i) })
		}
		if h.changes != 3 {
			t.Fatalf("%d times a voice began to pass, want 3", h.changes)
		}
	})
}

// When eight participants speak simultaneously, each slot stays with one speaker for at least four seconds.
func TestManySpeakersKeepSlotsStable(t *testing.T) {
	const minute = 3000
	for seed := range uint64(20) {
		r := rand.New(rand.NewPCG(seed, 2))
		h := newTestRoom(3, 8)
		for n := range minute {
			h.speak(func(i int) uint8 {
				if (n+17*i)%60 > 50 {
					return 70 // pause between words
				}
				return uint8(30 + i/3 + r.IntN(16))
			})
		}
		if h.changes > 3*60/4 {
			t.Errorf("seed %d: %d changes in a minute", seed, h.changes)
		}
	}
}

// A silent voice loses its slot after silenceTimeout.
func TestSilentVoiceLosesSlot(t *testing.T) {
	h := newTestRoom(3, 1)
	h.speak(func(int) uint8 { return 30 })
	for n := range 100 {
		h.speak(func(int) uint8 { return silence })
		if passed := int64(n+1) * frame; h.passes[0] != (passed <= silenceTimeout) {
			t.Fatalf("passes: %v, after %d ms of silence", h.passes[0], passed/1e6)
		}
	}
}

// A voice also loses its slot when its packets stop arriving.
func TestStoppedVoiceLosesSlot(t *testing.T) {
	h := newTestRoom(1, 2)
	for n := range 100 {
		h.speak(func(i int) uint8 {
			if i == 0 {
				return 20
			}
			return syllables(50, n)
		})
	}
	h.now += silenceTimeout + frame
	if !h.voices[1].Hear(h.now, 50) {
		t.Error("the only voice that speaks does not pass")
	}
}

// A client that always reports the maximum level does not displace real speakers.
func TestConstantLevelYieldsToSpeech(t *testing.T) {
	h := newTestRoom(3, 6)
	const liars = 3
	for range 300 {
		h.speak(func(i int) uint8 {
			if i < liars {
				return 0
			}
			return silence
		})
	}
	for n := range 500 {
		h.speak(func(i int) uint8 {
			if i < liars {
				return 0
			}
			return syllables(40, n)
		})
	}
	for i := liars; i < 6; i++ {
		if !h.passes[i] {
			t.Errorf("%v pass, a speaker is kept out", h.loud())
		}
	}
	// If no one else is speaking, constant audio is forwarded, because it may be music.
	for range 100 {
		h.speak(func(i int) uint8 {
			if i < liars {
				return 0
			}
			return silence
		})
	}
	if got := h.loud(); !slices.Equal(got, []int{0, 1, 2}) {
		t.Errorf("forwarded %v, want the three steady voices", got)
	}
}

// A level above the range of speech counts the same as loud speech.
func TestLevelsAreCapped(t *testing.T) {
	h := newTestRoom(1, 2)
	for n := range 200 {
		h.speak(func(i int) uint8 {
			if i == 0 {
				return syllables(18, n)
			}
			if n < 100 {
				return silence
			}
			return syllables(0, n)
		})
	}
	if !h.passes[0] {
		t.Error("a claim of 0 dBov took the slot of loud speech")
	}
}

// One publisher may use every slot, but cannot keep another speaker out with louder tracks.
func TestOwnerShare(t *testing.T) {
	for _, tc := range []struct {
		name  string
		slots int
		other uint8
		want  []int
	}{
		{"alone", 3, silence, []int{0, 1, 2}},
		{"beside noise", 3, 65, []int{0, 1, 2}},
		{"beside a soft speaker", 3, 48, []int{0, 1, 4}},
		{"two slots", 2, 48, []int{0, 4}},
	} {
		h := newTestRoom(tc.slots, 5)
		for i := range 4 {
			h.voices[i] = h.ranking.Add("presenter", false)
		}
		for n := range 200 {
			h.speak(func(i int) uint8 { return syllables([]uint8{16, 23, 30, 37, tc.other}[i], n) })
			if got := h.loud(); n > 50 && !slices.Equal(got, tc.want) {
				t.Fatalf("%s: %v pass in frame %d, want %v", tc.name, got, n, tc.want)
			}
		}
	}
}

func TestLimitChanges(t *testing.T) {
	h := newTestRoom(0, 5)
	speak := func(limit int) []int {
		h.ranking.SetLimit(limit)
		for n := range 100 {
			h.speak(func(i int) uint8 { return syllables(uint8(20+10*i), n) })
		}
		return h.loud()
	}
	for _, tc := range []struct{ limit, want int }{{0, 5}, {3, 3}, {1, 1}, {2, 2}, {MaxLoudest + 9, 5}, {0, 5}} {
		if got := speak(tc.limit); len(got) != tc.want || got[0] != 0 {
			t.Errorf("%v pass with limit %d, want the %d loudest", got, tc.limit, tc.want)
		}
	}
}

// Leave frees the slot immediately.
func TestLeave(t *testing.T) {
	h := newTestRoom(1, 2)
	h.speak(func(i int) uint8 { return 30 })
	h.voices[0].Leave()
	if !h.voices[1].Hear(h.now, 60) {
		t.Error("the slot of a voice that left is not free")
	}
}

// Different voices of one ranking can be used concurrently.
func TestVoicesInParallel(t *testing.T) {
	h := newTestRoom(3, 8)
	done := make(chan struct{})
	for i, v := range h.voices {
		go func() {
			defer func() { done <- struct{}{} }()
			r := rand.New(rand.NewPCG(uint64(i), 3))
			for n := range 5000 {
				v.Hear(h.now+int64(n)*frame, uint8(15+r.IntN(112)))
			}
			v.Leave()
		}()
	}
	for range h.voices {
		<-done
	}
	for i := range h.ranking.slots {
		if h.ranking.slots[i].voice != nil {
			t.Errorf("slot %d is held by a voice that left", i)
		}
	}
}

func hearer(t testing.TB, slots, voices int) func() {
	h := newTestRoom(slots, voices)
	r := rand.New(rand.NewPCG(1, 4))
	levels := make([]uint8, 4096)
	for i := range levels {
		levels[i] = uint8(15 + r.IntN(60))
	}
	n := 0
	return func() {
		i := n % voices
		n++
		if i == 0 {
			h.now += frame
		}
		h.voices[i].Hear(h.now, levels[n%len(levels)])
	}
}

func TestHearAllocatesNothing(t *testing.T) {
	if got := testing.AllocsPerRun(10000, hearer(t, 3, 150)); got > 0 {
		t.Errorf("%v allocations", got)
	}
}

func BenchmarkHear(b *testing.B) {
	for name, slots := range map[string]int{"slots=3": 3, "slots=32": 32, "all": 0} {
		b.Run(name, func(b *testing.B) {
			hear := hearer(b, slots, 150)
			b.ReportAllocs()
			for b.Loop() {
				hear()
			}
		})
	}
}
