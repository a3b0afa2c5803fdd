package integration

import (
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/pion/rtp"
	"github.com/pion/webrtc/v4"

	"maille/bench/load/client"
	"maille/proto/livekit"
	"maille/relay/codec"
)

// A G.711 publisher is asked for its Opus backup codec once a subscriber on another node needs it. Each subscriber
// receives the codec that it decodes, and a mute silences both.
func TestAudioBackupCodec(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 24, 20*time.Millisecond, "paris", "lyon")
		var asked atomic.Bool
		ann := c.JoinWith("paris", "standup", "ann", client.Options{OnSignal: func(m *livekit.SignalResponse) {
			if u := m.GetSubscribedAudioCodecUpdate(); u != nil {
				asked.Store(slices.ContainsFunc(u.SubscribedAudioCodecs, func(c *livekit.SubscribedAudioCodec) bool {
					return c.Codec == "opus" && c.Enabled
				}))
			}
		}})
		var tracks []*webrtc.TrackLocalStaticRTP
		publish := func(mime string, req *livekit.AddTrackRequest) string {
			track, err := webrtc.NewTrackLocalStaticRTP(webrtc.RTPCodecCapability{MimeType: mime}, req.Cid, "camera")
			check(t, err)
			tracks = append(tracks, track)
			return ann.PublishTrack(track, req).Sid
		}
		var seq uint16
		speak := func(d time.Duration) {
			for range d / (20 * time.Millisecond) {
				seq++
				for _, track := range tracks {
					check(t, track.WriteRTP(&rtp.Packet{
						Header: rtp.Header{Version: 2, SequenceNumber: seq, Timestamp: 160 * uint32(seq)}, Payload: make([]byte, 40),
					}))
				}
				time.Sleep(20 * time.Millisecond)
			}
		}
		opus := &livekit.SimulcastCodec{Codec: "opus", Cid: "backup"}
		sid := publish(webrtc.MimeTypePCMU, &livekit.AddTrackRequest{
			Cid: "primary", Source: livekit.TrackSource_MICROPHONE,
			SimulcastCodecs: []*livekit.SimulcastCodec{{Codec: "audio/PCMU", Cid: "primary"}, opus},
		})
		bob := c.Join("lyon", "standup", "bob")
		speak(2 * time.Second)
		if asked.Load() {
			t.Error("the backup codec is requested while every subscriber decodes G.711")
		}
		eve := c.JoinWith("lyon", "standup", "eve", client.Options{Codecs: []string{"video/VP8"}})
		speak(time.Second)
		if !asked.Load() {
			t.Fatal("the backup codec is not requested")
		}
		publish(webrtc.MimeTypeOpus, &livekit.AddTrackRequest{Cid: "backup", Sid: sid, SimulcastCodecs: []*livekit.SimulcastCodec{opus}})
		for _, muted := range []bool{false, true, false} {
			ann.Mute(sid, muted)
			speak(time.Second)
			before := []uint64{bob.Packets(sid), eve.Packets(sid)}
			speak(time.Second)
			for i, who := range []*Client{bob, eve} {
				if n := who.Packets(sid) - before[i]; muted && n > 0 || !muted && n < 45 {
					t.Fatalf("muted %t: subscriber %d received %d packets in a second", muted, i, n)
				}
			}
		}
		if b, e := bob.Track(sid), eve.Track(sid); b.Mime != webrtc.MimeTypePCMU || e.Codec() != codec.Opus {
			t.Errorf("bob receives %s and eve %s", b.Mime, e.Mime)
		}
	})
}

// The Go SDK leaves the type unset when it adds a backup codec to a track.
func TestBackupCodecRequestWithoutType(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 25, 20*time.Millisecond, "paris")
		ann := c.Join("paris", "standup", "ann")
		sid := ann.PublishLayered("video/VP9", "video/VP8", 25, 1000).Info.Sid
		track, err := webrtc.NewTrackLocalStaticRTP(webrtc.RTPCodecCapability{MimeType: webrtc.MimeTypeVP8}, "backup", "camera")
		check(t, err)
		info := ann.PublishTrack(track, &livekit.AddTrackRequest{
			Cid: "backup", Sid: sid, SimulcastCodecs: []*livekit.SimulcastCodec{{Codec: "vp8", Cid: "backup"}},
		})
		if len(info.Codecs) != 2 || info.Codecs[1].Cid != "backup" {
			t.Errorf("published as %v", info)
		}
	})
}
