package feed

import (
	"context"
	"net/url"
	"strings"
	"testing"
	"time"

	gosrt "github.com/datarhei/gosrt"

	"maille/bench/fasttest"
	"maille/mesh"
	"maille/node/util/srtdial"
)

func FuzzStreamID(f *testing.F) {
	for id, publishes := range map[string]bool{
		"key": true, "live/key": true, "#!::r=key,m=publish": true, "#!::u=me,r=live/key": true, "%23!::m=publish,r=key": true, "#!::r=key,m=request": false,
	} {
		if key, got := parseStreamID(id); key != "key" || got != publishes {
			f.Errorf("%q: got %q and %v", id, key, got)
		}
		f.Add(id)
	}
	f.Fuzz(func(t *testing.T, id string) {
		if key, _ := parseStreamID(id); strings.Contains(key, "/") {
			t.Errorf("key is %q", key)
		}
	})
}

func TestSRTURL(t *testing.T) {
	u, _ := url.Parse("srt://host.test:9000?fc=1&streamid=#!::r=a,m=request")
	if c, err := srtConfigOf(u); err != nil || c.StreamId != "#!::r=a,m=request" || c.FC != srtConfig().FC {
		t.Errorf("got stream ID %q, FC %d and %v", c.StreamId, c.FC, err)
	}
	for _, raw := range []string{"srt://host.test", "srt://host.test:9000?mode=listener", "srt://host.test:9000?passphrase=short", "file:///a.mp4", "http:///a", "a.mp4"} {
		if _, err := parseURL(raw); err == nil {
			t.Errorf("%s is accepted", raw)
		}
	}
}

// The SRT library opens its own sockets, so this test cannot run in virtual time.
func TestSRTLimitsPendingConnections(t *testing.T) {
	fasttest.OnlyIfFull(t)
	if testing.Short() {
		t.Skip("each rejection takes seconds")
	}
	t.Parallel()
	offered, decided := make(chan struct{}), make(chan struct{})
	l, err := ListenSRT(testEnv(mesh.OS), "127.0.0.1:0", func(_ context.Context, o *Offer) {
		if o.Key == "slow" {
			offered <- struct{}{}
			<-decided
		}
	})
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	if _, err := ListenSRT(testEnv(mesh.OS), l.Addr().String(), nil); err == nil {
		t.Error("the port was opened twice")
	}
	dial := func(id string) string {
		config := gosrt.DefaultConfig()
		config.StreamId, config.ConnectionTimeout = id, time.Minute
		_, err := srtdial.Dial(t.Context(), l.Addr().String(), config)
		return err.Error()
	}
	wrongKey := dial("wrong")
	ended := make(chan string)
	for range maxPendingPerAddr {
		go func() { ended <- dial("slow") }()
		<-offered
	}
	if overloaded := dial("wrong"); !strings.Contains(wrongKey, "rejected") || overloaded == wrongKey {
		t.Errorf("got %q for a wrong key and %q beyond the limit", wrongKey, overloaded)
	}
	close(decided)
	for range maxPendingPerAddr {
		<-ended
	}
}
