package srtp

import (
	"errors"
	"slices"
	"testing"

	"pgregory.net/rapid"

	_ "maille/bench/fixedseed"
)

func TestNearest(t *testing.T) {
	for _, tt := range []struct {
		newest int64
		seq    uint16
		want   int64
	}{
		{0, 0, 0},
		{5, 6, 6},
		{65535, 0, 65536},
		{65536, 65535, 65535},
		{65536 + 10, 65530, 65530},
		{3<<16 + 100, 32868, 3<<16 + 32868}, // a distance of 32,768 keeps the rollover counter
		{3<<16 + 100, 32869, 2<<16 + 32869},
		{3<<16 + 40000, 7232, 3<<16 + 7232},
		{3<<16 + 40000, 7231, 4<<16 + 7231},
		{5, 65530, -6},
	} {
		if got := nearest(tt.newest, tt.seq); got != tt.want {
			t.Errorf("nearest to %d with %d: %d, want %d", tt.newest, tt.seq, got, tt.want)
		}
	}
}

// Window agrees with a reference model that remembers every packet.
func TestWindow(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var w Window
		received := make(map[int64]bool)
		newest := int64(0)
		step := rapid.OneOf(rapid.Int64Range(-20, 20), rapid.Int64Range(-1100, 1100), rapid.Int64Range(0, 5000))
		for range rapid.IntRange(1, 300).Draw(t, "packets") {
			index := max(0, newest+step.Draw(t, "step"))
			want := !received[index] && index > newest-replayWindow
			if got := w.Fresh(index); got != want {
				t.Fatalf("%d after %d: fresh is %t", index, newest, got)
			}
			if want {
				w.Add(index)
				received[index] = true
				newest = max(newest, index)
			}
		}
	})
}

// order draws a delivery order for packets first to first+n-1. Some are lost, and none is delayed by more than
// replayWindow packets.
func order(t *rapid.T, what string, first, n int) []int {
	late := rapid.SampledFrom([]int{0, 3, 100, replayWindow - 1}).Draw(t, what+" late by up to")
	lost := rapid.SampledFrom([]int{0, 2, 30, 90}).Draw(t, what+" lost in 100")
	seed := rapid.Uint32().Draw(t, what+" seed")
	random := func(below int) int {
		seed = seed*1664525 + 1013904223
		return int(seed>>8) % below
	}
	type packet struct{ index, at int }
	var passing []packet
	for i := range n {
		if random(100) >= lost {
			passing = append(passing, packet{first + i, i + random(late+1)})
		}
	}
	slices.SortStableFunc(passing, func(a, b packet) int { return a.at - b.at })
	out := make([]int, len(passing))
	for i, p := range passing {
		out[i] = p.index
	}
	return out
}

// Across a rollover, packets that are sent or received out of order get the correct index, and none is accepted twice.
func TestRollover(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		const first, n = 64000, 3000
		var out Outgoing
		var in Incoming
		out.index(first)
		in.window.Add(in.index(first))
		for _, i := range order(t, "sent", first+1, n) {
			if got := out.index(uint16(i)); got != int64(i) {
				t.Fatalf("%d is sent as %d", i, got)
			}
		}
		received := order(t, "received", first+1, n)
		for _, i := range received {
			index := in.index(uint16(i))
			if index != int64(i) || !in.window.Fresh(index) {
				t.Fatalf("%d is received as %d, fresh: %t", i, index, in.window.Fresh(index))
			}
			in.window.Add(index)
		}
		for _, i := range received {
			if in.window.Fresh(in.index(uint16(i))) {
				t.Fatalf("%d was accepted twice", i)
			}
		}
	})
}

// Right after a rollover, packets from before it are detected as replays.
func TestReplayAfterRollover(t *testing.T) {
	for name, p := range profiles {
		t.Run(name, func(t *testing.T) {
			s, o := pair(t, p)
			var out Outgoing
			var in Incoming
			var all [][]byte
			for i := 65000; i <= 65536+20; i++ {
				all = append(all, s.RTP(header(1, uint16(i)), 0, []byte("payload"), &out))
				if _, err := o.RTP(nil, all[len(all)-1], rtpHeader, &in); err != nil {
					t.Fatalf("%d: %v", i, err)
				}
				for _, packet := range all[max(0, len(all)-30):] {
					if _, err := o.RTP(nil, packet, rtpHeader, &in); !errors.Is(err, ErrReplayed) {
						t.Fatalf("again after %d: %v", i, err)
					}
				}
			}
		})
	}
}

func TestRolloverBeforeTheFirstPacket(t *testing.T) {
	for name, p := range profiles {
		s, o := pair(t, p)
		var out Outgoing
		var in Incoming
		s.RTP(header(1, 65535), 0, []byte("lost"), &out)
		for seq := range uint16(3) {
			packet := s.RTP(header(1, seq), 0, []byte("payload"), &out)
			if plain, err := o.RTP(packet, packet, rtpHeader, &in); err != nil || string(plain[rtpHeader:]) != "payload" {
				t.Errorf("%s, packet %d: %q, %v", name, seq, plain, err)
			}
		}
	}
}

// A packet that precedes the first one does not share a nonce with any later packet.
func TestPacketBeforeFirstHasUniqueNonce(t *testing.T) {
	var out Outgoing
	seen := map[int64]bool{}
	for _, seq := range []uint16{2, 65535, 3, 30000, 60000, 65535, 1} {
		index := out.index(seq) & (1<<48 - 1)
		if seen[index] {
			t.Errorf("%d has the index %d again", seq, index)
		}
		seen[index] = true
	}
	if out.newest != 1<<16+1 {
		t.Errorf("newest is %d", out.newest)
	}
}

// The rollover counter follows the highest packet index, not the most recently sent packet.
func TestLatePacketKeepsRolloverCounter(t *testing.T) {
	var out Outgoing
	for _, seq := range []uint16{40000, 10000, 45000} {
		if got := out.index(seq); got != int64(seq) {
			t.Errorf("%d is sent as %d", seq, got)
		}
	}
}

// When the table is full, new SSRCs evict idle ones rather than active ones.
func TestSendersAreBounded(t *testing.T) {
	var s senders
	for i := range int64(3 * maxSenders) {
		s.add(1, i)
		s.add(uint32(i+2), 0)
		if s.fresh(1, i) || s.fresh(uint32(i+2), 0) {
			t.Fatalf("iteration %d: an active SSRC was evicted", i)
		}
	}
	if len(s.bySSRC) != maxSenders {
		t.Errorf("%d senders", len(s.bySSRC))
	}
}
