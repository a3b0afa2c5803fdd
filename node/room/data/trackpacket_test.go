package data

import (
	"bytes"
	"testing"
	"time"
)

// trackPacket returns a data track packet with the given payload.
func trackPacket(handle, frame uint16, payload string) []byte {
	return append([]byte{3 << 3, 0, byte(handle >> 8), byte(handle), 0, 1, byte(frame >> 8), byte(frame), 0, 0, 0, 9}, payload...)
}

func TestReadHeader(t *testing.T) {
	extended := func(words byte, rest int) []byte {
		b := trackPacket(5, 6, "")
		b[0] |= 1 << 2
		return append(append(b, 0, words), make([]byte, rest)...)
	}
	for name, tt := range map[string]struct {
		in []byte
		ok bool
	}{
		"a packet":                    {trackPacket(5, 6, "payload"), true},
		"no payload":                  {trackPacket(5, 6, ""), true},
		"too short":                   {trackPacket(5, 6, "")[:11], false},
		"handle 0 is reserved":        {trackPacket(0, 6, "x"), false},
		"a later version":             {append([]byte{1 << 5}, trackPacket(5, 6, "")[1:]...), false},
		"too long":                    {trackPacket(5, 6, string(make([]byte, maxTrackPacket))), false},
		"extensions":                  {extended(1, 6), true},
		"extensions and payload":      {extended(1, 9), true},
		"extensions beyond the end":   {extended(1, 5), false},
		"extensions without a length": {extended(0, 0)[:13], false},
		"maximum extension length":    {extended(255, 3), false},
	} {
		h, ok := readHeader(tt.in)
		if ok != tt.ok || ok && h != (trackHeader{5, 6}) {
			t.Errorf("%s: %+v, %v", name, h, ok)
		}
	}
}

func TestFrameGateLimitsRate(t *testing.T) {
	var g frameGate
	now := time.Unix(1e9, 0)
	if !g.Pass(1, now) || !g.Pass(2, now) {
		t.Error("without a rate not every frame passes")
	}
	g.Set(10)
	frames := map[uint16]int{}
	for i := range 300 { // 3 s at 100 frames per second, three packets per frame
		frame := uint16(65500 + i)
		at := now.Add(time.Duration(i) * 10 * time.Millisecond)
		for range 3 {
			if g.Pass(frame, at) {
				frames[frame]++
			}
		}
		if g.Pass(frame-1, at) {
			t.Fatal("a late packet of the previous frame was passed")
		}
	}
	if len(frames) < 29 || len(frames) > 31 {
		t.Errorf("%d frames in 3 s, want 30", len(frames))
	}
	for f, n := range frames {
		if n != 3 {
			t.Errorf("frame %d: %d packets of 3", f, n)
		}
	}
}

func FuzzReadHeader(f *testing.F) {
	f.Add(trackPacket(5, 6, "payload"))
	f.Add([]byte{1 << 2, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0})
	f.Fuzz(func(t *testing.T, b []byte) {
		before := bytes.Clone(b)
		h, ok := readHeader(b)
		if !bytes.Equal(b, before) {
			t.Fatal("modified the packet")
		}
		if !ok {
			return
		}
		setHandle(b, 77)
		again, ok := readHeader(b)
		if !ok || again != (trackHeader{77, h.Frame}) {
			t.Fatalf("%+v became %+v, %v", h, again, ok)
		}
		setHandle(b, h.Handle)
		if !bytes.Equal(b, before) {
			t.Fatal("more than the handle changed")
		}
	})
}

// Processing a packet must not allocate before it reaches the transport.
func TestTrackPacketsDoNotAllocate(t *testing.T) {
	b := trackPacket(5, 6, "payload")
	g := new(frameGate)
	g.Set(30)
	now := time.Unix(1e9, 0)
	if n := testing.AllocsPerRun(100, func() {
		h, _ := readHeader(b)
		now = now.Add(time.Millisecond)
		g.Pass(h.Frame, now)
		setHandle(b, 9)
	}); n != 0 {
		t.Errorf("%v allocations", n)
	}
}
