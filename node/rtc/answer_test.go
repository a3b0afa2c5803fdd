package rtc

import (
	_ "embed"
	"fmt"
	"net"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/pion/webrtc/v4"

	"maille/relay"
	"maille/relay/track"
)

// chromiumOffer contains the session lines and a receive-only section of each kind, as Chromium writes them.
//
//go:embed testdata/chromium-offer.txt
var chromiumOffer string

// chromiumSDP returns a Chromium-style description with one section for each of the given media kinds.
func chromiumSDP(kinds []string) string {
	parts := strings.Split(strings.ReplaceAll(chromiumOffer, "\n", "\r\n"), "\r\nm=")
	var mids, sections []string
	for i, kind := range kinds {
		section := parts[slices.IndexFunc(parts, func(p string) bool { return strings.HasPrefix(p, kind) })]
		mids = append(mids, itoa(i))
		sections = append(sections, "m="+strings.TrimSpace(strings.Replace(section, "a=mid:MID", "a=mid:"+itoa(i), 1))+"\r\n")
	}
	return strings.Replace(parts[0], "MIDS", strings.Join(mids, " "), 1) + "\r\n" + strings.Join(sections, "")
}

func sectionKinds(audio, video int) []string {
	return slices.Concat(slices.Repeat([]string{"audio"}, audio), slices.Repeat([]string{"video"}, video))
}

// subscribeToParticipants subscribes to the microphone and camera of participants first to last-1.
func subscribeToParticipants(t testing.TB, p *Peer, first, last int) {
	t.Helper()
	for i := first; i < last; i++ {
		for kind, mime := range []string{relay.Audio: MimeRED, relay.Video: webrtc.MimeTypeVP9} {
			sid := relay.TrackID(fmt.Sprintf("TR_%d%011d", kind, i))
			d := Down{Sid: sid, Stream: fmt.Sprintf("PA_%012d|%s", i, sid), Kind: relay.Kind(kind), Mime: mime}
			if _, err := p.Subscribe(d, track.New(sid, d.Kind, mime)); err != nil {
				t.Fatal(err)
			}
		}
	}
}

// largeMeetingPeer returns a peer with 300 subscriptions.
func largeMeetingPeer(t testing.TB, role Role) *Peer {
	udp, err := net.ListenPacket("udp4", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	engine, err := NewEngine(Config{UDP: udp, Log: testLog(), AllowLoopback: true})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = engine.Close() })
	peer, err := engine.NewPeer(new(recordingHandler), Options{Role: role})
	if err != nil {
		t.Fatal(err)
	}
	subscribeToParticipants(t, peer, 0, 150)
	peer.mu.Lock()
	defer peer.mu.Unlock()
	peer.down.requests.requested = 300
	return peer
}

// singleConnectionExchange returns a function that answers Chromium's offer for 300 tracks.
func singleConnectionExchange(t testing.TB) (exchange func(), offerSize int) {
	peer, offer := largeMeetingPeer(t, Duplex), chromiumSDP(append(sectionKinds(150, 150), "application"))
	return func() {
		answer, err := peer.SetOffer(offer, 1)
		if err != nil || len(answer) < 100_000 || len(peer.Mids()) != 300 {
			t.Fatalf("answer of %d bytes with %d tracks: %v", len(answer), len(peer.Mids()), err)
		}
	}, len(offer)
}

// BenchmarkAnswer answers a Chromium offer with 300 tracks on a single connection.
func BenchmarkAnswer(b *testing.B) {
	exchange, size := singleConnectionExchange(b)
	exchange()
	b.ReportAllocs()
	for b.Loop() {
		exchange()
	}
	b.ReportMetric(float64(size), "bytes/offer")
}

// BenchmarkOffer creates an offer with 300 tracks for a subscriber connection and applies the answer. The answer lists
// all of Chromium's codecs, so it is three times as large as a real one.
func BenchmarkOffer(b *testing.B) {
	peer := largeMeetingPeer(b, Downlink)
	var kinds []string
	var answer string
	exchange := func() {
		if err := peer.Negotiate(); err != nil {
			b.Fatal(err)
		}
		for peer.Waiting() == 0 {
			runtime.Gosched()
		}
		peer.mu.Lock()
		if len(kinds) < len(peer.sections) {
			for _, s := range peer.sections[len(kinds):] {
				kinds = append(kinds, s.kind)
			}
			answer = strings.ReplaceAll(chromiumSDP(kinds), "actpass", "active")
		}
		peer.mu.Unlock()
		if err := peer.SetAnswer(answer, 0); err != nil {
			b.Fatal(err)
		}
	}
	for len(kinds) <= 300 {
		exchange()
	}
	b.ReportAllocs()
	for b.Loop() {
		exchange()
	}
}

// Repeated sections must not be parsed or serialized individually, which would take 60,000 allocations.
func TestLargeOfferAllocations(t *testing.T) {
	exchange, _ := singleConnectionExchange(t)
	if n := testing.AllocsPerRun(3, exchange); n > 10_000 {
		t.Errorf("%.0f allocations for an offer with 300 tracks", n)
	}
}
