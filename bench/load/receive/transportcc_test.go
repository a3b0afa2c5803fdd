package receive

import (
	"math/rand/v2"
	"reflect"
	"testing"

	"github.com/pion/interceptor/pkg/twcc"
	"github.com/pion/rtcp"
)

// decodeFeedback returns the fields of each message, with one status per packet in place of the chunks.
func decodeFeedback(t *testing.T, b []byte) (out []any) {
	t.Helper()
	packets, err := rtcp.Unmarshal(b)
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range packets {
		f := p.(*rtcp.TransportLayerCC)
		var statuses []uint16
		for _, chunk := range f.PacketChunks {
			switch c := chunk.(type) {
			case *rtcp.StatusVectorChunk:
				statuses = append(statuses, c.SymbolList...)
			case *rtcp.RunLengthChunk:
				for range c.RunLength {
					statuses = append(statuses, c.PacketStatusSymbol)
				}
			}
		}
		out = append(out, f.SenderSSRC, f.MediaSSRC, f.BaseSequenceNumber, f.ReferenceTime, f.FbPktCount,
			statuses[:f.PacketStatusCount], f.RecvDeltas)
	}
	return out
}

// pion's recorder follows libwebrtc's.
func TestTransportFeedbackMatchesPion(t *testing.T) {
	for seed := range uint64(20) {
		r := rand.New(rand.NewPCG(seed, 0))
		var ours TransportCC
		theirs := twcc.NewRecorder(9)
		seq, at, size, theirSize := uint16(65000), int64(1_800_000_000e6), 0, 0
		for range 100 {
			for range 1 + r.IntN(60) {
				seq++
				at += r.Int64N(3000)
				arrived := seq
				switch r.IntN(10 + 20*int(seed)) {
				case 0: // a loss, which may be long
					seq += uint16(1 + r.IntN(1+r.IntN(40)))
					arrived = seq
				case 1: // late, or a duplicate
					seq--
					arrived = seq - uint16(r.IntN(2))
				case 2:
					at += 70_000
				case 3: // too long for a delta
					seq, at = seq+2, at+9e6
					for _, earlier := range []uint16{seq - 2, seq - 1} {
						ours.Record(1, earlier, at)
						theirs.Record(1, earlier, at)
					}
					arrived = seq
				}
				ours.Record(uint32(seq%3), arrived, at)
				theirs.Record(uint32(seq%3), arrived, at)
			}
			want, err := rtcp.Marshal(theirs.BuildFeedbackPacket())
			got := ours.AppendFeedback(nil, 9)
			empty := len(got)+len(want) == 0
			if err != nil || !empty && !reflect.DeepEqual(decodeFeedback(t, got), decodeFeedback(t, want)) {
				t.Fatalf("seed %d: %v\ngot  %x\nwant %x", seed, err, got, want)
			}
			size, theirSize = size+len(got), theirSize+len(want)
		}
		if size < theirSize*98/100 || size > theirSize*102/100 {
			t.Errorf("seed %d: %d bytes, but pion writes %d", seed, size, theirSize)
		}
	}
}

func TestTransportFeedbackDoesNotAllocate(t *testing.T) {
	var recorder TransportCC
	seq, at, b := uint16(0), int64(1e15), make([]byte, 1500)
	second := func() {
		for range 10 {
			for range 20 {
				seq, at = seq+1, at+5000
				recorder.Record(1, seq, at)
			}
			recorder.AppendFeedback(b[:0], 9)
		}
	}
	if n := testing.AllocsPerRun(100, second); n > 0 || cap(recorder.times) > 512 {
		t.Errorf("%v allocations per second, and room for %d packets", n, cap(recorder.times))
	}
}

func TestTransportFeedbackIsLimited(t *testing.T) {
	var recorder TransportCC
	r := rand.New(rand.NewPCG(1, 2))
	for i := range int64(100) {
		recorder.Record(1, uint16(r.Uint32()), 1e15+i)
		if i%10 == 9 {
			decodeFeedback(t, recorder.AppendFeedback(nil, 9))
		}
		if len(recorder.times) > arrivalLimit {
			t.Fatalf("%d packets are remembered", len(recorder.times))
		}
	}
}
