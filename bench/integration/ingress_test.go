package integration

import (
	"bytes"
	"fmt"
	"io/fs"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bluenviron/gortmplib"
	"github.com/bluenviron/gortmplib/pkg/codecs"
	"github.com/bluenviron/mediacommon/v2/pkg/codecs/opus"

	"maille/bench/load/client"
	"maille/node/auth"
	"maille/node/config"
	"maille/proto/livekit"
)

func enableRTMP(cfg *config.Config) { cfg.Ingress.RTMP = 1935 }

// rtmpEncoder publishes Opus and baseline H.264, which need no ffmpeg.
type rtmpEncoder struct {
	conn  *gortmplib.Client
	ended chan struct{} // closed when a write has failed
}

func (c *Cluster) encode(node, key string) (*rtmpEncoder, error) {
	to := &url.URL{Scheme: "rtmp", Host: c.Nodes[node].Host.IP().String() + ":1935", Path: "/live", Fragment: key}
	e := &rtmpEncoder{&gortmplib.Client{URL: to, Publish: true, DialContext: c.newHost(c.Nodes[node].Region).DialContext}, make(chan struct{})}
	if err := e.conn.Initialize(c.t.Context()); err != nil {
		return nil, err
	}
	c.t.Cleanup(e.close)
	sps, pps := []byte("\x67\x42\xc0\x0d\xda\x05\x07\xec\x04\x40\x00\x00\x03\x00\x40\x00\x00\x0c\x83\xc5\x0a\xa8"), []byte("\x68\xce\x0f\xc8")
	video, audio := &gortmplib.Track{Codec: &codecs.H264{SPS: sps, PPS: pps}}, &gortmplib.Track{Codec: &codecs.Opus{IDHeader: &opus.IDHeader{Version: 1, ChannelCount: 2}}}
	w := &gortmplib.Writer{Conn: e.conn, Tracks: []*gortmplib.Track{video, audio}}
	go func() {
		defer close(e.ended)
		const step = 20 * time.Millisecond
		for at, err := time.Duration(0), w.Initialize(); err == nil; at += step {
			slice := []byte{0x41, 0x9a} // a P slice
			if at%time.Second == 0 {
				slice = []byte{0x65, 0x88} // an IDR slice
			}
			if err = w.WriteOpus(audio, at, []byte("\xfc20 ms of audio")); err == nil && at%(2*step) == 0 {
				err = w.WriteH264(video, at, at, [][]byte{append(slice, bytes.Repeat([]byte{7}, 200)...)})
			}
			time.Sleep(step)
		}
	}()
	return e, nil
}

func (e *rtmpEncoder) close() {
	e.conn.Close()
	<-e.ended
}

func (e *rtmpEncoder) disconnected() bool {
	select {
	case <-e.ended:
		return true
	default:
		return false
	}
}

// show is a room with an ingress, and a subscriber in Lyon. API calls go to Lyon too.
type show struct {
	*Cluster
	api     *backend
	hooks   *receiver
	ann     *Client
	ingress *livekit.IngressInfo
	video   string // the SID of the track that ann last played
	audit   string // directory
	// played lists all video tracks so far. A killed node's participant can reappear when its successor leaves.
	played []string
}

func startShow(t *testing.T, seed uint64, input livekit.IngressInput) *show {
	s := &show{ingress: new(livekit.IngressInfo), audit: t.TempDir()}
	s.Cluster = StartWith(t, seed, 10*time.Millisecond, func(cfg *config.Config) {
		enableRTMP(cfg)
		cfg.Webhook.URLs, cfg.Webhook.Events = []string{webhooksURL}, []string{"ingress_started", "ingress_ended"}
		cfg.Audit.Dir = filepath.Join(s.audit, cfg.Name)
	}, "paris", "lyon", "brest")
	s.hooks = s.startReceiver(t, func(*livekit.WebhookEvent) int { return http.StatusOK })
	s.ann, s.api = s.Join("lyon", "show", "ann"), s.backend("lyon", &auth.Grants{IngressAdmin: true, RoomAdmin: true, RoomCreate: true, Room: "show"})
	s.api.do("Ingress/CreateIngress", &livekit.CreateIngressRequest{
		InputType: input, RoomName: "show", ParticipantIdentity: "studio", ParticipantName: "Studio", ParticipantMetadata: "on air",
		Video: &livekit.IngressVideoOptions{Name: "slides", Source: livekit.TrackSource_SCREEN_SHARE},
	}, s.ingress)
	time.Sleep(100 * time.Millisecond)
	return s
}

func (s *show) waitStatus(want livekit.IngressState_Status) (state *livekit.IngressState) {
	s.t.Helper()
	s.waitFor(waitTimeout, want.String(), func() bool {
		list := new(livekit.ListIngressResponse)
		s.api.do("Ingress/ListIngress", &livekit.ListIngressRequest{RoomName: "show"}, list)
		state = list.Items[0].State
		return state.Status == want
	})
	return state
}

// plays waits until ann receives a new video track from the ingress.
func (s *show) plays() {
	s.t.Helper()
	s.ann.Wait("a new video track", func() bool {
		tracks := s.ann.Participants()["studio"].GetTracks()
		i := slices.IndexFunc(tracks, func(t *livekit.TrackInfo) bool { return t.Name == "slides" && !slices.Contains(s.played, t.Sid) })
		if i >= 0 {
			s.video, s.played = tracks[i].Sid, append(s.played, tracks[i].Sid)
		}
		return i >= 0
	})
	s.ann.WaitPackets(s.video, 50)
	s.ann.WaitPackets(s.ann.sidOf("studio", livekit.TrackSource_MICROPHONE), 50)
	p, state := s.ann.Participants()["studio"], s.waitStatus(livekit.IngressState_ENDPOINT_PUBLISHING)
	if p.Kind != livekit.ParticipantInfo_INGRESS || p.Name != "Studio" || p.Metadata != "on air" || p.Attributes["ingress.ingressID"] != s.ingress.IngressId ||
		s.ann.sidOf("studio", livekit.TrackSource_SCREEN_SHARE) != s.video || len(state.Tracks) != 2 || state.RoomId == "" {
		s.t.Errorf("participant %v\nstate %v", p, state)
	}
}

// wantReports checks the webhooks, each given as its name without "ingress_", and that the audit log has each start and join once.
func (s *show) wantReports(want string) {
	s.t.Helper()
	time.Sleep(20 * time.Second)
	s.hooks.mu.Lock()
	defer s.hooks.mu.Unlock()
	var got []string
	for _, e := range s.hooks.accepted {
		got = append(got, strings.TrimPrefix(e.Event, "ingress_"))
		if e.IngressInfo.GetIngressId() != s.ingress.IngressId || len(e.IngressInfo.State.Tracks) != 2 {
			s.t.Errorf("webhook %v", e)
		}
	}
	if strings.Join(got, " ") != want {
		s.t.Errorf("webhooks %q, want %q", got, want)
	}
	var log string
	check(s.t, filepath.WalkDir(s.audit, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		text, err := os.ReadFile(path)
		log += string(text)
		return err
	}))
	n := strings.Count(want, "started")
	if strings.Count(log, `"event":"ingress_started"`) != n || strings.Count(log, `"kind":"ingress","grants"`) != n || strings.Contains(log, s.ingress.StreamKey) {
		s.t.Errorf("audit log:\n%s", log)
	}
}

func TestIngressByRTMP(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := startShow(t, 351, livekit.IngressInput_RTMP_INPUT)
		if _, err := s.encode("paris", "wrong"); err == nil {
			t.Error("a wrong stream key was accepted")
		}
		publish := func(node string) *rtmpEncoder {
			t.Helper()
			e, err := s.encode(node, s.ingress.StreamKey)
			check(t, err)
			s.plays()
			return e
		}
		first := publish("paris")
		if n := s.Metrics("paris")[`maille_ingress_streams{protocol="rtmp"}`]; n != 1 {
			t.Errorf("the metric counts %v streams", n)
		}
		s.api.do("RoomService/MutePublishedTrack", &livekit.MuteRoomTrackRequest{Room: "show", Identity: "studio", TrackSid: s.video, Muted: true}, new(livekit.MuteRoomTrackResponse))
		time.Sleep(time.Second)
		before := s.ann.Packets(s.video)
		if s.ann.More(s.ann.sidOf("studio", livekit.TrackSource_MICROPHONE), 50); s.ann.Packets(s.video) != before {
			t.Error("muted video is still forwarded")
		}

		second := publish("paris")
		third := publish("brest")
		if !first.disconnected() || !second.disconnected() || third.disconnected() {
			t.Error("the newest encoder has not replaced the others")
		}

		s.Kill("brest")
		removed := publish("paris")
		s.api.do("RoomService/RemoveParticipant", &livekit.RoomParticipantIdentity{Room: "show", Identity: "studio"}, new(livekit.RemoveParticipantResponse))
		s.waitFor(waitTimeout, "the disconnection", removed.disconnected)
		s.waitStatus(livekit.IngressState_ENDPOINT_ERROR)

		publish("paris").close()
		s.waitStatus(livekit.IngressState_ENDPOINT_INACTIVE)
		s.ann.Wait("the departure", func() bool { return s.ann.Participants()["studio"] == nil })

		closed := publish("paris")
		s.api.do("RoomService/DeleteRoom", &livekit.DeleteRoomRequest{Room: "show"}, new(livekit.DeleteRoomResponse))
		s.waitFor(waitTimeout, "the disconnection", closed.disconnected)
		s.wantReports("started started started started ended started ended started ended")
	})
}

// The node that answers CreateIngress is outside the room's regions, and the room does not exist at first.
func TestIngressFollowsTheRulesOfItsRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &show{ingress: new(livekit.IngressInfo)}
		s.Cluster = StartWith(t, 353, time.Millisecond, func(cfg *config.Config) {
			enableRTMP(cfg)
			cfg.Room.AutoCreate.Off, cfg.RoomRegions = true, config.RoomRegions{"show": {"paris"}}
		}, "paris", "lyon")
		s.api = s.backend("lyon", &auth.Grants{IngressAdmin: true, RoomCreate: true})
		s.api.do("Ingress/CreateIngress", &livekit.CreateIngressRequest{RoomName: "show", ParticipantIdentity: "studio"}, s.ingress)
		if !strings.Contains(s.ingress.Url, s.Nodes["paris"].Host.IP().String()) {
			t.Errorf("the URL %s is not that of Paris", s.ingress.Url)
		}
		for _, refusal := range []struct{ node, why string }{{"lyon", "restricted to paris"}, {"paris", "does not exist"}} {
			_, err := s.encode(refusal.node, s.ingress.StreamKey)
			time.Sleep(100 * time.Millisecond)
			if state := s.waitStatus(livekit.IngressState_ENDPOINT_ERROR); err == nil || !strings.Contains(state.Error, refusal.why) {
				t.Errorf("through %s: %v, state %v", refusal.node, err, state)
			}
		}
		s.api.do("RoomService/CreateRoom", &livekit.CreateRoomRequest{Name: "show"}, new(livekit.Room))
		time.Sleep(100 * time.Millisecond)
		e, err := s.encode("paris", s.ingress.StreamKey)
		check(t, err)
		s.waitStatus(livekit.IngressState_ENDPOINT_PUBLISHING)
		s.Stop(s.Nodes["paris"])
		s.waitFor(waitTimeout, "the disconnection", e.disconnected)
		if state := s.waitStatus(livekit.IngressState_ENDPOINT_INACTIVE); state.Error != "" {
			t.Errorf("after a shutdown: %v", state)
		}
	})
}

func TestIngressByWHIP(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := startShow(t, 352, livekit.IngressInput_WHIP_INPUT)
		publish := func(node, path, token string) (*client.HTTP, error) {
			o := s.whipOptions(node, "", "", path)
			o.Token = token
			obs, _, err := client.Publish(t.Context(), o, 1, 30, 800, nil)
			return obs, err
		}
		for _, token := range []string{"wrong", s.Token(defaultClaims("studio", "show"))} {
			if _, err := publish("paris", "/w", token); !strings.Contains(fmt.Sprint(err), "401") {
				t.Errorf("without the stream key: %v", err)
			}
		}
		for _, to := range []struct{ node, path, token string }{{"paris", "/w", s.ingress.StreamKey}, {"brest", "/w/" + s.ingress.StreamKey, ""}} {
			obs, err := publish(to.node, to.path, to.token)
			check(t, err)
			s.plays()
			check(t, obs.Close(t.Context()))
			s.waitStatus(livekit.IngressState_ENDPOINT_INACTIVE)
		}
		obs, err := publish("paris", "/w", s.ingress.StreamKey)
		check(t, err)
		defer obs.Close(t.Context())
		s.plays()
		s.api.do("Ingress/DeleteIngress", &livekit.DeleteIngressRequest{IngressId: s.ingress.IngressId}, new(livekit.IngressInfo))
		s.ann.Wait("the departure", func() bool { return s.ann.Participants()["studio"] == nil })
		s.wantReports("started ended started ended started ended")
	})
}
