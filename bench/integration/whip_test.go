package integration

import (
	"fmt"
	"net/http"
	"os"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/load/client"
	"maille/node/auth"
	"maille/proto/livekit"
)

// whipOptions returns the options for a WHIP or WHEP client that runs in a node's region and connects to the given path
// on that node.
func (c *Cluster) whipOptions(node, room, identity, path string) client.Options {
	c.t.Helper()
	host := c.newHost(c.Nodes[node].Region)
	return client.Options{
		URL: fmt.Sprintf("http://%s:7880%s", c.Nodes[node].Host.IP(), path), Dial: host.DialContext, Net: host.Pion(),
		Token: c.Token(&auth.Claims{Identity: identity, Name: identity, Video: &auth.Grants{RoomJoin: true, Room: room}}),
	}
}

// An encoder publishes over WHIP in Paris, and a participant in Lyon subscribes. The encoder's ICE restart and DELETE
// requests go through Brest, which does not serve the room.
func TestWhip(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 101, 20*time.Millisecond, "paris", "lyon", "brest")
		ann := c.Join("lyon", "standup", "ann")
		obs, sent, err := client.Publish(t.Context(), c.whipOptions("paris", "standup", "obs", "/whip/v1"), 3, 30, 800, nil)
		check(t, err)
		video := ann.sidOf("obs", livekit.TrackSource_CAMERA)
		audio := ann.sidOf("obs", livekit.TrackSource_MICROPHONE)
		for _, sid := range []string{video, audio} {
			ann.WaitPackets(sid, 50)
			if n := ann.Track(sid).Corrupt.Load(); n > 0 {
				t.Errorf("%d packets of %s are damaged", n, sid)
			}
		}
		if n := ann.Track(video).Size.Load(); n != 800 {
			t.Errorf("ann gets packets of %d bytes, want those of the largest encoding", n)
		}
		if sent.Keyframes.Load() == 0 {
			t.Error("the encoder was not asked for a keyframe")
		}

		check(t, obs.Restart(t.Context()))
		ann.More(video, 900) // 30 s, twice as long as the old ICE path takes to time out

		there := obs.On(c.Nodes["brest"].Host.IP().String() + ":7880")
		const kind, restart = "application/trickle-ice-sdpfrag", "a=ice-ufrag:ysXw\r\na=ice-pwd:vw5LmwG4y/e6dPP/zAP9Gp5k\r\n"
		for _, tt := range []struct {
			kind, body, match string
			status            int
		}{
			{kind, "a=candidate:1 1 udp 1 10.1.0.9 5000 typ host\r\n", obs.ETag, http.StatusNoContent},
			{kind, restart, "", http.StatusPreconditionRequired},
			{kind, restart, `"old"`, http.StatusPreconditionFailed},
			{"text/plain", restart, "*", http.StatusUnsupportedMediaType},
			{kind, "not SDP", "*", http.StatusBadRequest},
			{kind, restart, "*", http.StatusOK},
		} {
			res, text, err := obs.Do(t.Context(), http.MethodPatch, there, tt.kind, tt.body, tt.match)
			check(t, err)
			if res.StatusCode != tt.status {
				t.Errorf("%q with %q: HTTP %d, want %d: %s", tt.body, tt.match, res.StatusCode, tt.status, text)
			}
			if tt.status == http.StatusOK && (res.Header.Get("ETag") == obs.ETag || !strings.Contains(text, "a=ice-ufrag:") || !strings.Contains(text, "a=candidate:")) {
				t.Errorf("restarted with %s: %s", res.Header.Get("ETag"), text)
			}
		}
		res, text, err := obs.Do(t.Context(), http.MethodDelete, there, "", "", "")
		if err != nil || res.StatusCode != http.StatusOK {
			t.Errorf("DELETE: %v %v %s", err, res, text)
		}
		ann.Wait("the end of obs", func() bool { return ann.Participants()["obs"] == nil })
		if err := obs.Close(t.Context()); err != nil {
			t.Errorf("DELETE again: %v", err)
		}
	})
}

// A WHEP viewer sends a single offer before anyone publishes. It then receives the active speaker, and switches to
// another participant when the speaker leaves, all on one continuous stream.
func TestWhep(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 102, 20*time.Millisecond, "paris", "lyon")
		viewer, err := client.Watch(t.Context(), c.whipOptions("paris", "standup", "viewer", "/whep/v1"))
		check(t, err)
		defer viewer.Close(t.Context())
		bobOnly, err := client.Watch(t.Context(), c.whipOptions("lyon", "standup", "fan", "/whep/v1?participant=bob"))
		check(t, err)
		defer bobOnly.Close(t.Context())

		// The packet size identifies which publisher a viewer is receiving.
		const annSize, bobSize = 600, 900
		publish := func(who *Client, size int) *client.Published {
			who.PublishVideo(1, 30, 4*size)
			return who.PublishAudio(127)
		}
		sees := func(what string, v *client.HTTP, size uint64) {
			t.Helper()
			c.waitFor(waitTimeout, what, func() bool {
				video := v.Any("video/")
				return video != nil && video.Size.Load() == size
			})
		}
		ann := c.Join("lyon", "standup", "ann")
		annAudio := publish(ann, annSize)
		sees("ann, who is alone", viewer, annSize)
		bob := c.Join("paris", "standup", "bob")
		bobAudio := publish(bob, bobSize)
		sees("bob by name", bobOnly, bobSize)
		time.Sleep(3 * time.Second)
		sees("ann, as nobody speaks", viewer, annSize)
		bobAudio.SetLevel(20)
		sees("bob, who speaks", viewer, bobSize)
		annAudio.SetLevel(15)
		time.Sleep(3 * time.Second)
		sees("bob, who speaks on", viewer, bobSize)
		bobAudio.SetLevel(127)
		sees("ann, who speaks now", viewer, annSize)
		check(t, ann.Close())
		sees("bob, who is left", viewer, bobSize)

		for name, v := range map[string]*client.HTTP{"viewer": viewer, "fan": bobOnly} {
			for _, kind := range []string{"video/", "audio/"} {
				got := v.Any(kind)
				if got == nil || got.Packets.Load() < 50 || got.Corrupt.Load() > 0 || got.Gaps.Load() > 0 {
					t.Errorf("%s: %s: %+v", name, kind, got)
				}
			}
		}
	})
}

// WHEP players are watching a publisher that rejoins with the same identity while its previous session is still open,
// as happens after a page reload or an encoder crash. The publisher rejoins on the same node, then on another node with
// simulcast, and then with a different codec.
func TestWhepAfterRejoin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 104, 20*time.Millisecond, "paris", "lyon")
		players := make(map[string]*client.HTTP)
		for _, path := range []string{"/whep/v1", "/whep/v1?participant=studio"} {
			for _, node := range []string{"paris", "lyon"} {
				name := node + path
				player, err := client.Watch(t.Context(), c.whipOptions(node, "standup", name, path))
				check(t, err)
				defer player.Close(t.Context())
				players[name] = player
			}
		}
		// The packet size identifies the session.
		sees := func(what string, size uint64) {
			t.Helper()
			for name, player := range players {
				audioPackets := uint64(0)
				if a := player.Any("audio/"); a != nil {
					audioPackets = a.Packets.Load()
				}
				c.waitFor(waitTimeout, name+" with "+what, func() bool {
					video, audio := player.Any("video/"), player.Any("audio/")
					return video != nil && video.Size.Load() == size && audio != nil && audio.Packets.Load() > audioPackets+50
				})
			}
		}
		// Like OBS, the encoder sends no audio levels, so active speaker detection cannot switch the players back to
		// it.
		level := regexp.MustCompile(`a=extmap:.*ssrc-audio-level\r\n`)
		encoder := func(node string, encodings, size int) {
			t.Helper()
			studio, _, err := client.Publish(t.Context(), c.whipOptions(node, "standup", "studio", "/whip/v1"), encodings, 30, size, func(sdp string) string {
				return level.ReplaceAllString(sdp, "")
			})
			check(t, err)
			t.Cleanup(func() { _ = studio.Drop() })
		}
		encoder("paris", 1, 4*600) // the lowest of three encodings uses a quarter of the size
		sees("the first session", 600)
		other := c.Join("lyon", "standup", "other")
		other.PublishVideo(1, 30, 4*500)
		encoder("paris", 1, 4*700)
		sees("the second session", 700)
		encoder("lyon", 3, 800)
		sees("the third session, on another node and in layers", 800)
		studio := c.Join("paris", "standup", "studio")
		studio.PublishAudio(20)
		studio.PublishLayered("video/VP9", "", 30, 900)
		sees("the fourth session, in VP9", 900)
		for name, player := range players {
			for _, kind := range []string{"video/", "audio/"} {
				if got := player.Any(kind); got.Corrupt.Load() > 0 || got.Gaps.Load() > 0 {
					t.Errorf("%s: %s: %d packets damaged, %d gaps", name, kind, got.Corrupt.Load(), got.Gaps.Load())
				}
			}
		}
	})
}

// The node answers offers from real encoders and announces their tracks to the room with the right codecs.
func TestEncoderOffers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 103, 20*time.Millisecond, "paris")
		ann := c.Join("paris", "standup", "ann")
		for name, video := range map[string]struct {
			mime   string
			layers string // RIDs, lowest resolution first
			setup  string
		}{
			"obs-30":           {"video/H264", "", "passive"},
			"obs-32-simulcast": {"video/H264", "2 1 0", "passive"},
			"obs-32-av1":       {"video/AV1", "", "passive"},
			"gstreamer":        {"video/H264", "", "passive"},
			"ffmpeg-8":         {"video/H264", "", "active"},
		} {
			offer, err := os.ReadFile("../../node/whip/testdata/" + name + ".sdp")
			check(t, err)
			o := c.whipOptions("paris", "standup", name, "/whip")
			h := client.OverHTTP(o)
			res, answer, err := h.Do(t.Context(), http.MethodPost, o.URL, "application/sdp", strings.ReplaceAll(string(offer), "\n", "\r\n"), "")
			check(t, err)
			if res.StatusCode != http.StatusCreated {
				t.Errorf("%s: HTTP %d: %s", name, res.StatusCode, answer)
				continue
			}
			if n := strings.Count(answer, "a=recvonly"); n != 2 || strings.Count(answer, "a=setup:"+video.setup) != 2 || strings.Contains(answer, " 0 UDP/TLS") {
				t.Errorf("%s: answer\n%s", name, answer)
			}
			if n := strings.Count(answer, "a=simulcast:recv "+strings.ReplaceAll(video.layers, " ", ";")+"\r\n"); (n == 1) != (video.layers != "") {
				t.Errorf("%s: layers in the answer\n%s", name, answer)
			}
			ann.sidOf(name, livekit.TrackSource_MICROPHONE)
			sid := ann.sidOf(name, livekit.TrackSource_CAMERA)
			for _, track := range ann.Participants()[name].Tracks {
				var rids []string
				for _, l := range track.Layers {
					rids = append(rids, l.Rid)
				}
				if track.Sid == sid && (track.MimeType != video.mime || strings.Join(rids, " ") != video.layers) {
					t.Errorf("%s: track %v", name, track)
				}
			}
			if res, text, err := h.Do(t.Context(), http.MethodDelete, "http://"+c.Nodes["paris"].Host.IP().String()+":7880"+res.Header.Get("Location"), "", "", ""); err != nil || res.StatusCode != http.StatusOK {
				t.Errorf("%s: DELETE: %v %v %s", name, err, res, text)
			}
		}
	})
}
