package whip

import (
	"context"
	"encoding/json"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"maille/node/room/quirks"
	"maille/node/signal"
	"maille/proto/livekit"
)

func TestSession(t *testing.T) {
	f := newFixture(t)
	w := f.post("/whip?source=screen&region=lyon", f.obs(), "User-Agent", "Mozilla/5.0 (OBS-Studio/30.1.0; Windows x86_64; en-US)")
	if w.Code != http.StatusCreated {
		t.Fatalf("HTTP %d: %s", w.Code, w.Body)
	}
	for name, want := range map[string]string{
		"Location": "/whip/v1/paris/id1", "Etag": `"node1"`, "Content-Type": "application/sdp", "Accept-Patch": fragmentType,
		"Access-Control-Allow-Origin": "*", "Access-Control-Expose-Headers": "*",
	} {
		if got := w.Header().Get(name); got != want {
			t.Errorf("%s: %q, want %q", name, got, want)
		}
	}
	links := strings.Join(w.Header().Values("Link"), "\n")
	if want := `<stun:s.example>; rel="ice-server"` + "\n" + `<turn:t.example>; rel="ice-server"; username="u"; credential="p\"w"; credential-type="password"`; links != want {
		t.Errorf("links\n%s\nwant\n%s", links, want)
	}
	j := f.room.joins[0]
	if j.Identity != "obs" || j.Room != "standup" || !j.SinglePC || j.AutoSubscribe || j.Region != "lyon" || j.Client.Os != "windows" ||
		!quirks.Of(j.Client, true).Has(quirks.OneOffer) || j.Request.PublisherOffer == nil {
		t.Errorf("join %+v", j)
	}
	if len(j.Tracks) != 2 || j.Tracks[0].Source != livekit.TrackSource_SCREEN_SHARE_AUDIO || !j.Tracks[0].Stereo || j.Tracks[1].Source != livekit.TrackSource_SCREEN_SHARE {
		t.Errorf("tracks %v", j.Tracks)
	}

	const at, restart = "/whip/v1/paris/id1", "a=ice-ufrag:ysXw\r\na=ice-pwd:vw5LmwG4y/e6dPP/zAP9Gp5k\r\n"
	for _, tt := range []struct {
		what, body, match string
		status            int
		etag              string
	}{
		{"a candidate", "a=ice-ufrag:nxcM\r\na=ice-pwd:ezjAjgSSLLvbRhUA1zc6Se\r\na=candidate:1 1 udp 1 10.1.0.9 5000 typ host\r\n", `"node1"`, 204, ""},
		{"a restart", restart, "*", 200, `"node2"`},
		{"the same again", restart, `"x", "node2"`, 204, ""},
		{"a quoted wildcard", restart, `"*"`, 204, ""},
		{"a candidate with a stale ETag", "a=end-of-candidates\r\n", `"node1"`, 412, ""},
		{"no tag", restart, "", 428, ""},
		{"half the credentials", "a=ice-ufrag:abcd\r\n", "*", 400, ""},
	} {
		w := f.do(http.MethodPatch, at, tt.body, "Content-Type", fragmentType, "If-Match", tt.match)
		if w.Code != tt.status || w.Header().Get("ETag") != tt.etag {
			t.Errorf("%s: HTTP %d, ETag %s: %s", tt.what, w.Code, w.Header().Get("ETag"), w.Body)
		}
		if tt.status == 200 && w.Body.String() != "a=ice-lite\r\nm=audio 9 UDP/TLS/RTP/SAVPF 111\r\na=mid:0\r\na=ice-ufrag:node2\r\n"+
			"a=ice-pwd:secret\r\na=candidate:1 1 udp 1 10.0.0.1 7882 typ host\r\n" {
			t.Errorf("fragment\n%s", w.Body)
		}
	}
	for i := range maxRestarts + 1 {
		w := f.do(http.MethodPatch, at, strings.Replace(restart, "ysXw", "try"+string(rune('a'+i)), 1), "Content-Type", fragmentType, "If-Match", "*")
		if want := i < maxRestarts-1; (w.Code == 200) != want {
			t.Errorf("restart %d: HTTP %d", i+2, w.Code)
		}
	}

	for _, status := range []int{200, 200} {
		if w := f.do(http.MethodDelete, at, ""); w.Code != status {
			t.Errorf("DELETE: HTTP %d: %s", w.Code, w.Body)
		}
	}
	if w := f.do(http.MethodPatch, at, restart, "Content-Type", fragmentType, "If-Match", "*"); w.Code != 404 {
		t.Errorf("PATCH after the end: HTTP %d", w.Code)
	}
	f.now = f.now.Add(2 * endedRetention)
	f.post("/whip/v1", f.obs())
	f.do(http.MethodDelete, "/whip/v1/paris/id2", "")
	if w := f.do(http.MethodDelete, at, ""); w.Code != 404 {
		t.Errorf("DELETE long after: HTTP %d", w.Code)
	}
}

// Each rejection has the status that RFC 9725 specifies, and an explanatory message.
func TestRefusals(t *testing.T) {
	f := newFixture(t)
	counted := 0 // each POST must be counted exactly once
	f.cfg.Refused = func(int) { counted++ }
	f.cfg.Answered = func(*livekit.SignalResponse, time.Duration) { counted++ }
	offer := f.obs()
	no := false
	for _, tt := range []struct {
		what   string
		status int
		text   string
		send   func() (code int, body []byte)
	}{
		{"another media type", 415, "application/sdp", f.posting("/whip/v1", offer, "Content-Type", "text/plain")},
		{"a bad token", 401, "signature", f.posting("/whip/v1", offer, "Authorization", "Bearer bad")},
		{"no token", 401, "no access token", f.posting("/whip/v1", offer, "Authorization", "")},
		{"an unknown source", 400, "camera or screen", f.posting("/whip/v1?source=tv", offer)},
		{"no SDP", 400, "the offer cannot be used", f.posting("/whip/v1", "hello")},
		{"too much", 413, "more than", f.posting("/whip/v1", strings.Repeat("a=x\r\n", maxOffer))},
		{"a publisher at the other endpoint", 422, "/whip/v1", f.posting("/whep/v1", offer)},
		{"a viewer at the other endpoint", 422, "/whep/v1", f.posting("/whip/v1", strings.ReplaceAll(offer, "sendonly", "recvonly"))},
		{"another codec", 422, `offers "AV1": choose VP8, H264`, f.posting("/whip/v1", strings.ReplaceAll(offer, "H264", "AV1"))},
		{"two videos", 422, "two video sections", f.posting("/whip/v1", strings.NewReplacer("m=audio", "m=video", "opus/48000/2", "VP8/90000").Replace(offer))},
		{"four layers", 422, "choose 3", f.posting("/whip/v1", offer+"a=rid:0 send\r\na=rid:1 send\r\na=rid:2 send\r\na=rid:3 send\r\n")},
		{"a rejected section", 422, "video section was rejected", func() (int, []byte) {
			f.room.rejects = true
			defer func() { f.room.rejects = false }()
			return f.posting("/whip/v1", offer)()
		}},
		{"a full room", 503, "full", func() (int, []byte) {
			f.room.refuses = livekit.DisconnectReason_JOIN_FAILURE
			defer func() { f.room.refuses = 0 }()
			return f.posting("/whip/v1", offer)()
		}},
		{"no publish grant", 401, "publish microphone", func() (int, []byte) {
			f.grant.CanPublish = &no
			defer func() { f.grant.CanPublish = nil }()
			return f.posting("/whip/v1", offer)()
		}},
		{"a microphone only", 401, "publish camera", func() (int, []byte) {
			f.grant.CanPublishSources = []string{"microphone"}
			defer func() { f.grant.CanPublishSources = nil }()
			return f.posting("/whip/v1", offer)()
		}},
		{"no subscribe grant", 401, "canSubscribe", func() (int, []byte) {
			f.grant.CanSubscribe = &no
			defer func() { f.grant.CanSubscribe = nil }()
			return f.posting("/whep/v1", strings.ReplaceAll(offer, "sendonly", "recvonly"))()
		}},
		{"PUT", 405, "POST", func() (int, []byte) { w := f.do("PUT", "/whip/v1", ""); return w.Code, w.Body.Bytes() }},
		{"an unknown path", 404, "/whip/v1", func() (int, []byte) { w := f.do("POST", "/whip/v9", ""); return w.Code, w.Body.Bytes() }},
		{"POST to a session", 405, "PATCH and DELETE", func() (int, []byte) { w := f.do("POST", "/whip/v1/paris/x", ""); return w.Code, w.Body.Bytes() }},
		{"a session of a node that is gone", 404, "gone", func() (int, []byte) { w := f.do("DELETE", "/whip/v1/rome/x", ""); return w.Code, w.Body.Bytes() }},
	} {
		before := counted
		code, body := tt.send()
		if posts := code != 404 && code != 405; posts != (counted == before+1) {
			t.Errorf("%s: counted %d times", tt.what, counted-before)
		}
		var problem struct {
			Status int
			Detail string
		}
		if err := json.Unmarshal(body, &problem); err != nil || code != tt.status || problem.Status != code || !strings.Contains(problem.Detail, tt.text) {
			t.Errorf("%s: HTTP %d, %v: %s", tt.what, code, err, body)
		}
	}
	if f.mu.Lock(); len(f.sessions) > 0 || len(f.byOwner) > 0 {
		t.Errorf("%d sessions are left", len(f.sessions))
	}
	f.mu.Unlock()
}

func (f *fixture) posting(path, offer string, headers ...string) func() (int, []byte) {
	return func() (int, []byte) {
		w := f.post(path, offer, headers...)
		return w.Code, w.Body.Bytes()
	}
}

func TestOtherMethods(t *testing.T) {
	f := newFixture(t)
	for _, tt := range []struct {
		method, path string
		status       int
		header, want string
	}{
		{"OPTIONS", "/whip/v1", 200, "Accept-Post", "application/sdp"},
		{"OPTIONS", "/whip/v1", 200, "Access-Control-Allow-Headers", "authorization,content-type"},
		{"OPTIONS", "/whep/v1/paris/x", 200, "Access-Control-Allow-Methods", "OPTIONS, HEAD, GET, POST, PATCH, DELETE"},
		{"HEAD", "/whep/v1", 200, "Content-Type", "application/sdp"},
		{"GET", "/whip/v1/paris/x", 204, "Content-Type", ""},
		{"DELETE", "/whip/v1/lyon/x", 200, "ETag", `"lyon"`},
	} {
		w := f.do(tt.method, tt.path, "", "Access-Control-Request-Headers", "authorization,content-type")
		if got := w.Header().Get(tt.header); w.Code != tt.status || got != tt.want {
			t.Errorf("%s %s: HTTP %d, %s: %q", tt.method, tt.path, w.Code, tt.header, got)
		}
	}
}

// If a client keeps retrying while the room is slow to answer, the number of its sessions is limited, and each session
// is released when it times out.
func TestSessionLimitPerIdentity(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.room.silent = true
		codes := make(chan int)
		for range maxPerIdentity + 1 {
			go func() { codes <- f.post("/whip/v1", f.obs()).Code }()
			synctest.Wait()
		}
		if got := <-codes; got != http.StatusTooManyRequests {
			t.Errorf("one too many: HTTP %d", got)
		}
		start := time.Now()
		for range maxPerIdentity {
			if got := <-codes; got != http.StatusServiceUnavailable {
				t.Errorf("without an answer: HTTP %d", got)
			}
		}
		if took := time.Since(start); took > 8*time.Second {
			t.Errorf("refused after %v: OBS waits 8 s", took)
		}
		f.room.silent = false
		if got := f.post("/whip/v1", f.obs()).Code; got != http.StatusCreated {
			t.Errorf("later: HTTP %d", got)
		}
	})
}

// faulty is a host whose sessions panic.
type faulty struct{}

func (faulty) Join(context.Context, *signal.Join) (signal.Session, error) { return faulty{}, nil }
func (faulty) Run(context.Context, signal.Conn) error                     { panic("bug") }

func TestPanicAffectsOneClient(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.cfg.Host = faulty{}
		if got := f.post("/whip/v1", f.obs()).Code; got != http.StatusServiceUnavailable {
			t.Errorf("HTTP %d", got)
		}
		f.cfg.Host = nil // Join panics
		for range maxPerIdentity {
			if got := f.post("/whip/v1", f.obs()).Code; got != http.StatusInternalServerError {
				t.Errorf("a panic in Join: HTTP %d", got)
			}
		}
		f.cfg.Host = f.room
		if got := f.post("/whip/v1", f.obs()).Code; got != http.StatusCreated {
			t.Errorf("the next client: HTTP %d", got)
		}
		synctest.Wait() // a panic is counted after the deferred calls that end the request
		if n := f.cfg.Faults.Counts()["session"]; n != 1+maxPerIdentity {
			t.Errorf("%d panics counted", n)
		}
	})
}
