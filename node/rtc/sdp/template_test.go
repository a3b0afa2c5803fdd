package sdp

import (
	"errors"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func receiving(mid string, extra ...string) string {
	lines := append([]string{"m=video 9 UDP/TLS/RTP/SAVPF 96", "a=mid:" + mid, "a=recvonly", "a=rtpmap:96 VP8/90000"}, extra...)
	return strings.Join(lines, "\r\n") + "\r\n"
}

func TestRepeatedSections(t *testing.T) {
	sending := func(mid string) string { return strings.Replace(receiving(mid), "recvonly", "sendonly", 1) }
	for name, tt := range map[string]struct {
		first, second string
		shared        bool
		err           error
	}{
		"Chromium":           {first: receiving("0"), second: receiving("1"), shared: true},
		"Firefox":            {first: receiving("0", "a=ssrc:1 cname:x"), second: receiving("1", "a=ssrc:22 cname:x"), shared: true},
		"one more line":      {first: receiving("0"), second: receiving("1", "a=sendonly")},
		"another codec":      {first: receiving("0"), second: strings.Replace(receiving("1"), "VP8", "VP9", 1)},
		"sending":            {first: sending("0"), second: sending("1")},
		"second mid line":    {first: receiving("0", "a=mid:0"), second: receiving("1", "a=mid:0"), err: ErrRefused},
		"same mid":           {first: receiving("0"), second: receiving("0"), err: ErrRefused},
		"control in the mid": {first: receiving("0"), second: receiving("1\x00"), err: ErrRefused},
		"long mid":           {first: receiving("0"), second: receiving(strings.Repeat("1", maxLineBytes)), err: ErrLimit},
	} {
		text := sdpOf("a=group:BUNDLE 0 1") + tt.first + tt.second
		d, err := Check(text, OfferBounds)
		if !errors.Is(err, tt.err) {
			t.Errorf("%s: %v, want %v", name, err, tt.err)
		}
		if err != nil {
			continue
		}
		if shared := d.Sections[1].Template() == d.Sections[0]; shared != tt.shared {
			t.Errorf("%s: shared is %v", name, shared)
		}
		got, want := d.Sections[1], Parse(text).Sections[1]
		if got.Mid != want.Mid || got.Sends != want.Sends || got.Takes != want.Takes || !cmp.Equal(got.Codecs(), want.Codecs()) {
			t.Errorf("%s: %+v, want %+v", name, got, want)
		}
	}
}
