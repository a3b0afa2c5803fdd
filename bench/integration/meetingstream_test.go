package integration

import (
	"encoding/binary"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coder/websocket"

	"maille/bench/load/client"
	"maille/node"
	"maille/proto/livekit"
)

// The browser act "sitting" receives a stream, which needs ffmpeg and real time.
func TestHostStreamsOnlyWhereTheOperatorAllows(t *testing.T) {
	auditDir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		const server, key = "rtmp://10.2.0.1/live", "k3y-0f-th3-str3am"
		c := start(t, 9535, 0, func(o *node.Options) {
			cfg := &o.Config
			cfg.Meetings.Enabled, cfg.Audit.Dir = true, filepath.Join(auditDir, cfg.Name)
			if cfg.Name == "paris" {
				cfg.Meetings.StreamServers = []string{server}
			}
		}, "paris", "lyon")
		m := c.createMeeting("paris", "link")
		claims := defaultClaims("backend", m.Room)
		claims.LimitRegions("paris,lyon")
		c.JoinAs("paris", claims)
		limited := c.visit("paris", "Host", m.HostLink).enters("host")
		limited.expect("restricted", "POST stream/start", object{"server": server, "key": key})

		m = c.createMeeting("paris", "link")
		host := c.visit("paris", "Host", m.HostLink).enters("host")
		ann := c.visit("paris", "Ann", m.GuestLink).enters("guest")
		host.act("cohost", object{"identity": ann.ownIdentity, "on": true})
		ann.expect("forbidden", "POST stream/start", object{"server": server, "key": key})
		host.expect("stream_server", "POST stream/start", object{"server": "rtmp://10.2.0.2/live", "key": key})
		host.expect("stream_key", "POST stream/start", object{"server": server, "key": "../" + key})
		for v, offered := range map[*visitor]bool{host: true, ann: false} {
			if state := string(v.expect("", "GET state", nil).body); strings.Contains(state, server) != offered {
				t.Errorf("%s gets %s", v.name, state)
			}
		}
		host.switchesTo("lyon").expect("stream_server", "POST stream/start", object{"server": server, "key": key})
		if log := auditLog(t, auditDir); strings.Contains(log, key) || !strings.Contains(log, "/stream/start") {
			t.Errorf("the audit log is:\n%s", log)
		}
	})
}

// audioSink is a WebSocket server that counts the samples of a track's live output.
type audioSink struct {
	url       string
	all, loud atomic.Int64
}

func (c *Cluster) audioSink() *audioSink {
	host := c.newHost("paris")
	l := &audioSink{url: "ws://" + host.IP().String() + ":8000"}
	port, err := host.Listen("tcp", ":8000")
	check(c.t, err)
	server := &httptest.Server{Listener: port, Config: &http.Server{Handler: l}}
	server.Start()
	c.t.Cleanup(server.Close)
	return l
}

func (l *audioSink) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	ws, err := websocket.Accept(w, r, nil)
	if err != nil {
		return
	}
	defer ws.CloseNow() //nolint:errcheck // the node has closed it
	ws.SetReadLimit(-1)
	for {
		kind, pcm, err := ws.Read(r.Context())
		if err != nil {
			return
		}
		for sample := range slices.Chunk(pcm, 2) {
			if kind == websocket.MessageBinary {
				l.all.Add(1)
				if int16(binary.LittleEndian.Uint16(sample)) > 100 {
					l.loud.Add(1)
				}
			}
		}
	}
}

// The speaker talks from the moment at which a closed session is acknowledged until it ends, and is otherwise silent.
func TestClosedSessionPausesALiveOutput(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, host, link := startWebinar(t, 13305)
		ann, candidate := c.visit("lyon", "Ann", link).enters("guest"), c.visit("paris", "Karim", link).enters("guest")
		speaker, public := newTalker(ann.Client, livekit.Encryption_NONE), c.audioSink()
		c.recorder("lyon").do("Egress/StartTrackEgress", &livekit.TrackEgressRequest{
			RoomName: host.Join().Room.Name, TrackId: speaker.microphone.Info.Sid,
			Output: &livekit.TrackEgressRequest_WebsocketUrl{WebsocketUrl: public.url},
		}, new(livekit.EgressInfo))
		wantStream := func(when string, flows bool) {
			t.Helper()
			time.Sleep(8 * time.Second)
			before := public.all.Load()
			speaker.breathe()
			time.Sleep(propagation)
			shown := read[struct{ Stream struct{ Paused bool } }](host, "state").Stream
			if got := public.all.Load() > before; got != flows || shown.Paused == flows || public.loud.Load() > 0 {
				t.Fatalf("%s: the stream flows: %t, with %d samples of speech; the host sees %+v",
					when, got, public.loud.Load(), shown)
			}
		}
		closed := func(route string, body object) {
			speaker.breathe()
			host.expect("", "POST "+route, body)
			speaker.talk(time.Second)
		}
		wantStream("at the start", true)
		closed("lock", object{"on": true})
		host.expect("", "POST lock", object{"on": false})
		wantStream("after a lock", true)

		closed("hold", object{"identity": candidate.ownIdentity})
		c.failOver("lyon", "brest", ann)
		tracks, err := ann.Continue(t.Context(), []*client.Published{speaker.microphone})
		check(t, err)
		speaker.Client, speaker.microphone = ann.Client, tracks[0]
		speaker.talk(15 * time.Second)
		host.answer("refuse", "")
		wantStream("after a failover", false)

		ann.expect("forbidden", "POST stream/continue", nil)
		speaker.talk(time.Second)
		host.expect("", "POST stream/continue", nil)
		wantStream("when the host continues it", true)
		closed("lock", object{"on": true})
		wantStream("after another decision", false)

		host.expect("", "POST stream/continue", nil)
		wantStream("when the host continues it again", true)
		if speaker.say(); public.loud.Load() == 0 {
			t.Error("the sink does not recognise speech")
		}
	})
}
