package cast

import (
	"errors"
	"net"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bluenviron/gortmplib/pkg/amf0"
	"github.com/bluenviron/gortmplib/pkg/bytecounter"
	"github.com/bluenviron/gortmplib/pkg/handshake"
	"github.com/bluenviron/gortmplib/pkg/message"
	gosrt "github.com/datarhei/gosrt"

	"maille/node/limits/destination"
	"maille/node/util/redact"
)

func TestRemove(t *testing.T) {
	const long, one, two, a, b = "rtmp://h/app/abcdefghijkl", "rtmp://h/app/stream1", "rtmp://h/app/stream2", "srt://h:1?streamid=a", "srt://h:1?streamid=b"
	const either = "srt://h:1?streamid={...}"
	for _, tc := range []struct {
		removed, want []string
		err           error
	}{
		{[]string{long, b}, []string{one, two, a}, nil},
		{[]string{"rtmp://h/app/{abc...jkl}", "rtmp://h/app/{s...2}"}, []string{one, a, b}, nil},
		{[]string{"rtmp://h/app/{st...m2}"}, []string{long, one, a, b}, nil},
		{[]string{either, either}, []string{long, one, two}, nil},
		{[]string{either}, nil, ErrAmbiguous},
		{[]string{"srt://h:1?streamid=c"}, nil, ErrNoStream},
	} {
		got, err := Remove([]string{long, one, two, a, b}, tc.removed)
		if !slices.Equal(got, tc.want) || !errors.Is(err, tc.err) {
			t.Errorf("without %q: %q, %v", tc.removed, got, err)
		}
	}
}

// checkRedacted checks that a URL is shown as want, by which it can also be removed, and that destinations.deny applies
// to its host.
func checkRedacted(t *testing.T, raw, want string) {
	t.Helper()
	if got := redact.URL(raw); got != want || redact.URL(got) != got {
		t.Errorf("%s is shown as %s, want %s", raw, got, want)
	}
	if left, err := Remove([]string{raw}, []string{want}); err != nil || len(left) > 0 {
		t.Errorf("%s cannot be removed: %v", raw, err)
	}
	policy := destination.Policy{Deny: []netip.Prefix{netip.MustParsePrefix("10.0.0.1/32"), netip.MustParsePrefix("127.0.0.1/32")}}
	if err := CheckDestination(t.Context(), raw, policy, nil); !destination.IsDenied(err) || strings.Contains(err.Error(), "SECRET") {
		t.Errorf("%s is not denied: %v", raw, err)
	}
}

// publication is what an RTMP server learns from a client.
type publication struct {
	app, tcURL, key string
	metadata        amf0.Object
}

// accept accepts any stream.
func (p *publication) accept(conn net.Conn) {
	counted := bytecounter.NewReadWriter(conn)
	_, _, _ = handshake.DoServer(counted, false)
	server := message.NewReadWriter(counted, counted, false)
	for m, err := server.Read(); err == nil; m, err = server.Read() {
		switch m := m.(type) {
		case *message.DataAMF0:
			if properties, ok := m.Payload[2].(amf0.ECMAArray); ok && m.Payload[1] == "onMetaData" {
				p.metadata = amf0.Object(properties)
			}
		case *message.CommandAMF0:
			answer := "_result"
			switch m.Name {
			case "connect":
				p.app, _ = m.Arguments[0].(amf0.Object).GetString("app")
				p.tcURL, _ = m.Arguments[0].(amf0.Object).GetString("tcUrl")
			case "publish":
				p.key, answer = m.Arguments[1].(string), "onStatus"
			}
			_ = server.Write(&message.CommandAMF0{ChunkStreamID: 3, Name: answer, CommandID: m.CommandID, Arguments: amf0.Data{nil, 1.0}})
		}
	}
}

func TestRTMPURLs(t *testing.T) {
	const origin = "rtmp://10.0.0.1:80/"
	for _, tc := range []struct{ name, app, key, shown string }{
		{"YouTube", "live2", "abcd-SECRET-wxyz", "live2/{abc...xyz}"},
		{"YouTube's backup", "live2?backup=1", "abcd-SECRET-wxyz", "live2?backup={...}/{abc...xyz}"},
		{"Facebook", "rtmp", "FB-1-0-SECRETxyz?s_bl=1&s_sw=0&a=SECRET/b_", "rtmp/{FB-...xyz}?s_bl={...}&s_sw={...}&a={...}"},
		{"Twitch", "app", "live_1_SECRETxyz?bandwidthtest=true", "app/{liv...xyz}?bandwidthtest={...}"},
		{"PeerTube", "live", "0f8e-SECRET-77aa", "live/{0f8...7aa}"},
		{"Cloudflare", "live", "a1bSECRETk0c9", "live/{a1b...0c9}"},
		{"base64", "live", "abc%2FSECRET+%2Bxy==", "live/{abc...y==}"},
		{"stray characters", "live", "abc%SECRET#SECRET", "live/{abc...RET}#{...}"},
		{"application instance", "live/main", "abcSECRETxyz", "live/main/{abc...xyz}"},
		{"two queries", "live?token=SECRET/SECRET=", "abcSECRETxyz?sign=SECRET/b", "live?token={...}/{abc...xyz}?sign={...}"},
	} {
		raw := origin + tc.app + "/" + tc.key
		checkRedacted(t, raw, origin+tc.shown)
		synctest.Test(t, func(t *testing.T) {
			var got publication
			cfg := platform(t, got.accept)
			cfg.Streams = []string{raw}
			result := play(cfg, time.Second).Streams[0]
			if synctest.Wait(); got.app != tc.app || got.key != tc.key || got.tcURL != origin+tc.app || result.Error != "" {
				t.Errorf("%s: the server got %+v: %v", tc.name, got, result)
			}
		})
	}
	for _, path := range []string{"", "SECRET", "live/", "/SECRET", "live2?backup=1", "live2?backup=1/", "live/?SECRET", "?a/SECRET", "live/SECRET\n"} {
		if err := Check(origin + path); err == nil || strings.Contains(err.Error(), "SECRET") {
			t.Errorf("%q: %v", path, err)
		}
	}
}

func TestSRTURLs(t *testing.T) {
	ln, err := gosrt.Listen("srt", "127.0.0.1:0", gosrt.DefaultConfig())
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	const id = "#!::r=live/SECRET,m=publish"
	for _, tc := range []struct {
		query, id, passphrase, shown string
		latency                      uint64 // ms
	}{
		{"?streamid=" + id, id, "", "?streamid={...}", 120},
		{"?streamid=%23!%3A%3Ar%3Dlive%2FSECRET%2Cm%3Dpublish&latency=300", id, "", "?streamid={...}&latency={...}", 300},
		{"/?streamid=" + id + "&passphrase=SECRET#1234&latency=400000", id, "SECRET#1234", "/?streamid={...}&passphrase={...}&latency={...}", 400},
		{"?streamid=publish:SECRET;100%", "publish:SECRET;100%", "", "?streamid={...}", 120},
	} {
		origin := "srt://" + ln.Addr().String()
		checkRedacted(t, origin+tc.query, origin+tc.shown)
		u, err := parse(origin + tc.query)
		if err != nil {
			t.Fatal(err)
		}
		opened := make(chan sink, 1)
		go func() {
			to, err := openSRT(t.Context(), u, Config{Audio: true})
			if opened <- to; err != nil {
				t.Errorf("%s: %v", tc.query, err)
				ln.Close()
			}
		}()
		request, err := ln.Accept2()
		if err != nil {
			t.Fatal(err)
		}
		if request.StreamId() != tc.id || request.IsEncrypted() != (tc.passphrase != "") || tc.passphrase != "" && request.SetPassphrase(tc.passphrase) != nil {
			t.Errorf("%s: the server got the ID %q, encrypted: %v", tc.query, request.StreamId(), request.IsEncrypted())
		}
		conn, err := request.Accept()
		if err != nil {
			t.Fatal(err)
		}
		var stats gosrt.Statistics
		if conn.Stats(&stats); stats.Instantaneous.MsRecvTsbPdDelay != tc.latency {
			t.Errorf("%s: the latency is %d ms", tc.query, stats.Instantaneous.MsRecvTsbPdDelay)
		}
		if to := <-opened; to != nil {
			to.close()
		}
		_ = conn.Close()
	}
}

func TestRTMPMetadata(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var got publication
		cfg := platform(t, got.accept)
		cfg.Video, cfg.Streams = true, []string{"rtmp://10.0.0.1:80/live/key"}
		cfg.Encoding = Encoding{Width: 1920, Height: 1080, FPS: 25, VideoBitrate: 4500, AudioBitrate: 96}
		c := New(cfg)
		feed(c, 0, time.Second, time.Second)
		_ = c.Close(t.Context())
		synctest.Wait()
		for key, want := range map[string]any{
			"width": 1920., "height": 1080., "framerate": 25., "videocodecid": 7., "videodatarate": 4500.,
			"audiocodecid": 10., "audiodatarate": 96., "audiosamplerate": 48000., "stereo": true,
		} {
			if value, _ := got.metadata.Get(key); value != want {
				t.Errorf("%s is %v, want %v", key, value, want)
			}
		}
	})
}
