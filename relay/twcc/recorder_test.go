package twcc

import (
	"slices"
	"testing"

	"github.com/pion/rtcp"
	"pgregory.net/rapid"

	_ "maille/bench/fixedseed"
)

// messages writes all pending messages and parses them back. It returns the arrival times by sequence number, with 0
// for a lost packet.
func messages(t rapid.TB, r *Recorder, in *Reader) map[uint16]int64 {
	t.Helper()
	got := make(map[uint16]int64)
	for r.Pending() > 0 {
		b := r.Append(nil)
		if len(b) == 0 {
			break
		}
		if len(b) > 1100 {
			t.Fatalf("a message of %d bytes", len(b))
		}
		if err := in.Reset(b); err != nil {
			t.Fatalf("% x: %v", b, err)
		}
		for in.Next() {
			got[in.Seq] = 0
			if in.Received {
				got[in.Seq] = in.At
			}
		}
	}
	return got
}

// Every received packet is reported with its arrival time, despite loss, reordering, duplication and sequence number
// wraparound.
func TestRecorderReportsEveryPacket(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var r Recorder
		var in Reader
		now := rapid.Int64Range(1e9, 1<<60).Draw(t, "now")
		seq := rapid.Uint16().Draw(t, "first")
		var offset int64
		for round := range rapid.IntRange(1, 6).Draw(t, "rounds") {
			arrived := make(map[uint16]int64)
			for range rapid.IntRange(1, 300).Draw(t, "packets") {
				now += rapid.Int64Range(0, 30e6).Draw(t, "gap")
				if rapid.IntRange(0, 9).Draw(t, "lost") > 0 {
					r.Arrived(seq, now)
					r.Arrived(seq, now+1e9) // a duplicate has no effect
					arrived[seq] = now
				}
				seq++
			}
			got := messages(t, &r, &in)
			for s, at := range arrived {
				reported := got[s]
				if round == 0 && offset == 0 {
					offset = at/deltaUnit*deltaUnit - reported
				}
				if reported == 0 || reported+offset != at/deltaUnit*deltaUnit {
					t.Fatalf("round %d: packet %d arrived at %d, reported at %d", round, s, at, reported+offset)
				}
			}
			for s, at := range got {
				if at != 0 && arrived[s] == 0 {
					t.Fatalf("packet %d did not come", s)
				}
			}
		}
	})
}

func TestRecorderReportsLatePackets(t *testing.T) {
	var r Recorder
	var in Reader
	for _, seq := range []uint16{65534, 65535, 1} {
		r.Arrived(seq, 1e9)
	}
	if got := messages(t, &r, &in); got[0] != 0 || len(got) != 4 {
		t.Fatalf("%v", got)
	}
	r.Arrived(0, 2e9)
	if got := messages(t, &r, &in); got[0] == 0 || got[1] == 0 || len(got) != 2 {
		t.Errorf("late packet: %v", got)
	}
	if r.Pending() > 0 {
		t.Error("packets are still pending")
	}
}

// The pion/rtcp parser accepts the messages.
func TestRecorderAgainstPion(t *testing.T) {
	var r Recorder
	for i := range uint16(100) {
		if i%7 != 3 {
			r.Arrived(1000+i, 5e9+int64(i)*900e3+int64(i/50)*100e6)
		}
	}
	b := r.Append([]byte{0x8f, 205, 0, 0, 0, 0, 0, 1, 0, 0, 0, 2})
	for len(b)%4 != 0 {
		b = append(b, 0)
	}
	b[3] = byte(len(b)/4 - 1)
	var m rtcp.TransportLayerCC
	if err := m.Unmarshal(b); err != nil {
		t.Fatal(err)
	}
	if m.BaseSequenceNumber != 1000 || m.PacketStatusCount != 100 || len(m.RecvDeltas) != 100-14 {
		t.Errorf("%v", m)
	}
}

func TestRecorderAllocatesNothing(t *testing.T) {
	var r Recorder
	b, seq, now := make([]byte, 0, 1500), uint16(0), int64(1e9)
	if n := testing.AllocsPerRun(100, func() {
		for range 100 {
			now += 300e3
			r.Arrived(seq, now)
			seq++
		}
		b = slices.Clip(r.Append(b[:0]))
	}); n > 0 {
		t.Errorf("%v allocations for 100 packets and their feedback", n)
	}
}

func TestRecorderOmitsLosses(t *testing.T) {
	r := Recorder{OmitLosses: true}
	arrived := []uint16{65533, 65535, 0, 4}
	for _, seq := range arrived {
		r.Arrived(seq, 1e9)
	}
	got := messages(t, &r, new(Reader))
	for _, seq := range arrived {
		if got[seq] == 0 || len(got) != len(arrived) {
			t.Fatalf("reported %v, want only the arrivals of %v", got, arrived)
		}
	}
}
