package nut

import (
	"bytes"
	"errors"
	"io"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"maille/node/ingress/av"
)

// The tests of package feed check both directions against ffmpeg.

func write(frames ...av.Frame) []byte {
	var b bytes.Buffer
	w := NewWriter(&b, frames[0].Stream)
	for _, f := range frames {
		_ = w.Write(f) // a Buffer does not fail
	}
	return b.Bytes()
}

func TestRoundTrip(t *testing.T) {
	for _, s := range []*av.Stream{
		{Video: true, Tag: av.TagH264, Config: []byte{}, Width: 640, Height: 360},
		{Tag: av.TagAAC, Config: make([]byte, 2*longPacketSize), SampleRate: 44100, Channels: 1},
	} {
		want := []av.Frame{
			{Stream: s, Key: true, Data: make([]byte, 100_000)},
			{Stream: s, PTS: 100 * time.Hour, DTS: 100 * time.Hour, Data: []byte("N")},
		}
		r := NewReader(bytes.NewReader(write(want...)))
		for _, w := range want {
			if _, got, err := r.Read(); err != nil || !bytes.Equal(got.Data, w.Data) || got.PTS != w.PTS || got.Key != w.Key || !cmp.Equal(got.Stream, s) {
				t.Fatalf("got a frame of %d bytes at %v in %+v, and error %v", len(got.Data), got.PTS, got.Stream, err)
			}
		}
		if _, _, err := r.Read(); err != io.EOF {
			t.Errorf("got %v at the end", err)
		}
	}
}

func TestOversizedFrame(t *testing.T) {
	b := write(av.Frame{Stream: &av.Stream{Tag: av.TagAAC}, Data: make([]byte, av.MaxFrameSize+1)})
	if _, _, err := NewReader(bytes.NewReader(b)).Read(); !errors.Is(err, ErrMalformed) {
		t.Error(err)
	}
}

func TestDTSOfReorderedFrames(t *testing.T) {
	s := stream{delay: 2}
	var got []time.Duration
	for _, pts := range []time.Duration{0, 4, 2, 1, 3, 8, 6, 5, 7} {
		got = append(got, s.dts(pts))
	}
	if want := []time.Duration{0, 0, 0, 1, 2, 3, 4, 5, 6}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func FuzzReader(f *testing.F) {
	f.Add(write(av.Frame{Stream: &av.Stream{Video: true, Tag: av.TagH264, Config: []byte{1}}, Data: []byte{1, 2, 3}}))
	f.Fuzz(func(t *testing.T, b []byte) {
		for r := NewReader(bytes.NewReader(b)); ; {
			_, frame, err := r.Read()
			if err != nil {
				return
			}
			if frame.Stream == nil {
				t.Fatal("a frame has no stream")
			}
		}
	})
}
