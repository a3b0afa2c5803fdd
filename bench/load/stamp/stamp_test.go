package stamp

import (
	"bytes"
	"testing"
	"time"

	"pgregory.net/rapid"

	_ "maille/bench/fixedseed"
)

func TestStampRoundTripDetectsCorruption(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		body := rapid.SliceOfN(rapid.Byte(), Size, 1200).Draw(t, "body")
		want := Stamp{
			Sent: time.Duration(rapid.Int64Range(0, 1<<62).Draw(t, "sent")), Track: rapid.Uint32().Draw(t, "track"), Region: rapid.Uint8().Draw(t, "region"),
			Number: rapid.Uint32().Draw(t, "number"), Packet: rapid.Uint16().Draw(t, "packet"), Base: rapid.Uint16().Draw(t, "base"),
			Encoding: rapid.Uint8Max(2).Draw(t, "encoding"), Temporal: rapid.Uint8Max(2).Draw(t, "temporal"),
			Part: rapid.Uint8().Draw(t, "part"), Parts: rapid.Uint8().Draw(t, "parts"),
			Key: rapid.Bool().Draw(t, "key"), Video: rapid.Bool().Draw(t, "video"), Voice: rapid.Bool().Draw(t, "voice"),
		}
		want.Put(body)
		var got Stamp
		if found, intact := got.Get(append([]byte("descriptor"), body...)); !found || !intact || got != want {
			t.Fatalf("%+v %t %t, want %+v", got, found, intact, want)
		}
		body[rapid.IntRange(0, len(body)-1).Draw(t, "damaged")] ^= 1 << rapid.IntRange(0, 7).Draw(t, "bit")
		if _, intact := got.Get(body); intact {
			t.Fatal("corruption was not detected")
		}
	})
}

func TestOtherPayloadsHaveNoStamp(t *testing.T) {
	var s Stamp
	for n := range 2 * Size {
		if found, _ := s.Get(bytes.Repeat([]byte{7}, n)); found {
			t.Errorf("found a stamp in %d bytes", n)
		}
	}
}
