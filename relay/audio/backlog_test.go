package audio

import (
	"slices"
	"testing"

	"pgregory.net/rapid"

	_ "maille/bench/fixedseed"
	"maille/relay"
)

const (
	opusRate   = 48000
	frameTicks = 960
	talking    = 25
	roomTone   = 70
	turnStart  = int64(1e12)
)

// played is a packet as a subscriber gets it.
type played struct {
	n         int // its number in the turn
	at        int64
	timestamp uint32
	resumed   bool
}

func turnPacket(n int, level uint8, arrived int64) *relay.Packet {
	p := relay.NewPacketOfSize(1)
	p.Seq, p.Timestamp, p.Arrived = uint16(n), uint32(n-10)*frameTicks, arrived // the timestamps wrap
	p.HasLevel, p.Level = true, level
	return p
}

// playTurn offers a backlog one packet for each level, in real time, and reads it from the time wait. It returns what
// was sent from the backlog, and when the subscriber had caught up.
func playTurn(levels []uint8, wait int64) (out []played, caughtUp int64) {
	b, shift := NewBacklog(opusRate, new(relay.Drops)), int32(0)
	defer b.Close()
	for elapsed := int64(0); ; elapsed += frame / 20 {
		now := turnStart + elapsed
		if n := int(elapsed / frame); elapsed%frame == 0 && n < len(levels) {
			p := turnPacket(n, levels[n], now)
			b.Add(p, false)
			p.Release()
		}
		if elapsed < wait {
			continue
		}
		for l, _ := b.Next(now); l.Packet != nil; l, _ = b.Next(now) {
			shift += l.Shift
			out = append(out, played{int(l.Seq), elapsed, l.Timestamp + uint32(shift), l.Resumed})
			l.Release()
		}
		if !b.Behind(now) {
			return out, elapsed
		}
	}
}

func levelsFor(level uint8, ms int) []uint8 { return slices.Repeat([]uint8{level}, ms/20) }

// Whatever is said during a wait of up to 3 s, the subscriber gets all speech once and in order, the first second at
// its natural pace, and has caught up within 5 s.
func TestBacklogLosesNoSpeechAndCatchesUp(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var levels []uint8
		for len(levels) < 500 {
			level := rapid.SampledFrom([]uint8{talking, talking, roomTone, silence}).Draw(t, "level")
			levels = append(levels, levelsFor(level, rapid.IntRange(20, 3000).Draw(t, "ms"))...)
		}
		wait := int64(rapid.IntRange(0, 2990).Draw(t, "wait")) * 1e6
		out, caughtUp := playTurn(levels, wait)
		if caughtUp-wait > catchUpTime {
			t.Fatalf("caught up after %d ms", (caughtUp-wait)/1e6)
		}
		for n, level := range levels[:caughtUp/frame+1] {
			if level == talking && !slices.ContainsFunc(out, func(p played) bool { return p.n == n }) {
				t.Fatalf("packet %d is lost", n)
			}
		}
		for i := 1; i < len(out); i++ {
			a, b := out[i-1], out[i]
			apart := int64(int32(b.timestamp-a.timestamp)) * second / opusRate
			switch {
			case b.n <= a.n || apart < frame:
				t.Fatalf("%+v overlaps %+v", b, a)
			case b.n > a.n+1 && !b.resumed:
				t.Fatalf("the pause before %+v would count as packet loss", b)
			case b.n == a.n+1 && apart != frame:
				t.Fatalf("%+v is torn from %+v", b, a)
			case b.at-wait < unhurriedTime && max(b.at-a.at-apart, apart-b.at+a.at) > frame/10:
				t.Fatalf("%+v is sent at another pace than it plays after %+v", b, a)
			}
		}
	})
}

func TestBacklogLimits(t *testing.T) {
	word := slices.Concat(levelsFor(silence, 300), levelsFor(talking, 400), levelsFor(silence, 20000))
	for name, c := range map[string]struct {
		levels      []uint8
		wait        int64
		first, last int // of the first run of packets; -1 if nothing but the newest is sent
	}{
		"a word keeps its edges":      {word, second, 15 - leadPackets, 34 + int(hangover/frame)},
		"a pause does not count":      {word, 7 * second, 15 - leadPackets, 34 + int(hangover/frame)},
		"a stale word is dropped":     {word, 9 * second, -1, -1},
		"silence causes no delay":     {levelsFor(roomTone, 5000), 2 * second, -1, -1},
		"a long turn keeps its start": {levelsFor(talking, 20000), 4 * second, 0, int(backlogLength / frame)},
	} {
		out, caughtUp := playTurn(c.levels, c.wait)
		if c.first < 0 {
			if len(out) != 1 || caughtUp != c.wait {
				t.Errorf("%s: %d packets, caught up at %d ms", name, len(out), caughtUp/1e6)
			}
			continue
		}
		run := 1
		for run < len(out) && out[run].n == out[0].n+run {
			run++
		}
		if out[0].n != c.first || out[run-1].n != c.last || caughtUp-c.wait > catchUpTime {
			t.Errorf("%s: packets %d to %d, caught up at %d ms", name, out[0].n, out[run-1].n, caughtUp/1e6)
		}
	}
}

// Packets that were held upstream arrive in one burst, possibly reordered.
func TestBacklogPacesABurst(t *testing.T) {
	b := NewBacklog(opusRate, new(relay.Drops))
	add := func(n int) bool {
		p := turnPacket(n, talking, turnStart)
		defer p.Release()
		return b.Add(p, false)
	}
	for _, n := range []int{1, 3, 2, 4} {
		add(n)
	}
	now := turnStart
	for n := 1; n <= 4; n++ {
		l, _ := b.Next(now)
		if l.Packet == nil || int(l.Seq) != n || l.Resumed {
			t.Fatalf("got %+v, want packet %d", l, n)
		}
		l.Release()
		l, now = b.Next(now)
		if n < 4 && (l.Packet != nil || now != turnStart+int64(n)*frame) {
			t.Fatalf("after packet %d, the next is due at %d ms", n, (now-turnStart)/1e6)
		}
	}
	if add(0) {
		t.Error("a packet from before those that were sent is queued")
	}
}
