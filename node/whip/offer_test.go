package whip

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"maille/node/rtc/sdp"
	"maille/node/signal"
)

// The order of simulcast encodings determines which one a subscriber with limited bandwidth receives.
func TestEncodingOrder(t *testing.T) {
	for _, tt := range []struct{ offered, want string }{
		{"", ""},
		{"0", ""},
		{"0 1 2", "2 1 0"}, // OBS
		{"q h f", "q h f"}, // livekit-client
		{"h m l", "l m h"},
		{"high low", "low high"},
		{"a:640 b:1280", "a:640 b:1280"},
		{"a:1280 b:640", "b:640 a:1280"},
	} {
		text := "m=video 9 UDP/TLS/RTP/SAVPF 96\r\na=mid:0\r\n"
		for rid := range strings.FieldsSeq(tt.offered) {
			name, width, ok := strings.Cut(rid, ":")
			if text += "a=rid:" + name + " send"; ok {
				text += " max-width=" + width + ";max-fps=30"
			}
			text += "\r\n"
		}
		s := sdp.Parse(text).Sections[0]
		var want []string
		for rid := range strings.FieldsSeq(tt.want) {
			name, _, _ := strings.Cut(rid, ":")
			want = append(want, name)
		}
		if got := sortRids(s); strings.Join(got, " ") != strings.Join(want, " ") {
			t.Errorf("%q: %v, want %v", tt.offered, got, want)
		}
		if len(want) > 0 && !strings.HasPrefix(s.Lines[1].Value, want[0]+" ") {
			t.Errorf("%q: the section has %v", tt.offered, s.Lines)
		}
	}
}

func TestEncoderTracks(t *testing.T) {
	files, err := filepath.Glob("testdata/*.sdp")
	if err != nil || len(files) < 5 {
		t.Fatal(files, err)
	}
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		o, err := newOffer(string(text), true, false, append(codecs, "video/AV1"))
		if err != nil {
			t.Errorf("%s: %v", file, err)
			continue
		}
		if len(o.tracks) != 2 || strings.Count(o.sdp.String(), "a=sendonly") != 2 {
			t.Errorf("%s: %v of\n%s", file, o.tracks, o.sdp)
		}
		if strings.Contains(file, "simulcast") {
			l := o.tracks[1].Layers
			if len(l) != 3 || l[0].Rid != "2" || l[0].Width != 480 || l[2].Rid != "0" || l[2].Width != 1920 {
				t.Errorf("layers %v", l)
			}
		}
	}
}

// An offer may use sendrecv, but it is rewritten to be one-way.
func TestOfferIsOneWay(t *testing.T) {
	f := &fixture{T: t}
	both := strings.ReplaceAll(f.obs(), "a=sendonly", "a=sendrecv")
	for publishes, want := range map[bool]string{true: "a=sendonly", false: "a=recvonly"} {
		o, err := newOffer(both, publishes, false, codecs)
		if err != nil {
			t.Fatal(err)
		}
		if text := o.sdp.String(); strings.Count(text, want) != 2 || strings.Contains(text, "sendrecv") {
			t.Errorf("publishes %v:\n%s", publishes, text)
		}
	}
}

func FuzzOffer(f *testing.F) {
	files, _ := filepath.Glob("testdata/*.sdp")
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(string(text), true)
	}
	f.Fuzz(func(t *testing.T, text string, publishes bool) {
		o, err := newOffer(text, publishes, false, codecs)
		if err != nil {
			if status, _ := signal.Status(err); status != http.StatusBadRequest && status != http.StatusUnprocessableEntity {
				t.Fatalf("status %d: %v", status, err)
			}
			return
		}
		if _, err := sdp.Check(o.sdp.String(), sdp.OfferBounds); err != nil {
			t.Fatalf("the room refuses it: %v", err)
		}
	})
}

func FuzzFragment(f *testing.F) {
	f.Add("a=ice-ufrag:ysXw\r\na=ice-pwd:vw5LmwG4y/e6dPP/zAP9Gp5k\r\nm=audio 9 UDP/TLS/RTP/SAVPF 111\r\na=candidate:1 1 udp 1 10.0.0.1 1 typ host\r\n")
	f.Add("a=ice-ufrag:\x00")
	offer, err := os.ReadFile("testdata/obs-30.sdp")
	if err != nil {
		f.Fatal(err)
	}
	f.Fuzz(func(t *testing.T, text string) {
		got, err := parseFragment(text)
		if err != nil || got.ufrag == "" {
			return
		}
		o, err := newOffer(string(offer), true, false, codecs)
		if err != nil {
			t.Fatal(err)
		}
		o.restart(got)
		if _, err := sdp.Check(o.sdp.String(), sdp.OfferBounds); err != nil {
			t.Fatalf("the room refuses the restart: %v", err)
		}
	})
}

func TestOfferWithoutBundle(t *testing.T) {
	text, err := os.ReadFile("testdata/obs-30.sdp")
	if err != nil {
		t.Fatal(err)
	}
	unbundled := strings.ReplaceAll(string(text), "a=group:", "a=other:")
	if _, err := newOffer(unbundled, true, false, codecs); err == nil || !strings.Contains(err.Error(), "max-bundle") {
		t.Errorf("two sections: got %v", err)
	}
	if _, err := newOffer(unbundled[:strings.LastIndex(unbundled, "\nm=")+1], true, false, codecs); err != nil {
		t.Errorf("one section: %v", err)
	}
}

func TestAdditionalWeakFingerprintIsSkipped(t *testing.T) {
	text, err := os.ReadFile("testdata/obs-30.sdp")
	if err != nil {
		t.Fatal(err)
	}
	o, err := newOffer(strings.ReplaceAll(string(text), "a=fingerprint:", "a=fingerprint:sha-1 00:11\r\na=fingerprint:"), true, false, codecs)
	if err != nil {
		t.Fatal(err)
	}
	if transport, err := o.sdp.Transport(); err != nil || !strings.HasPrefix(transport.Fingerprint, "sha-256 ") {
		t.Errorf("got %q and %v", transport.Fingerprint, err)
	}
}
