package integration

import (
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/load/client"
	"maille/bench/sim"
	"maille/proto/livekit"
	"maille/relay/codec"
)

var (
	noLayers  = []bool{false, false, false}
	allLayers = []bool{true, true, true}
)

// A VP9 publisher also sends its backup codec for as long as a subscriber on another node can decode only VP8. Only
// that subscriber receives the backup codec.
func TestBackupCodecIsSentWhileNeeded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 21, 20*time.Millisecond, "paris", "lyon")
		ann := c.Join("paris", "standup", "ann")
		bob := c.Join("lyon", "standup", "bob")
		v := ann.PublishLayered("video/VP9", "video/VP8", 25, 1000, func(r *livekit.AddTrackRequest) {
			r.BackupCodecPolicy = livekit.BackupCodecPolicy_SIMULCAST
		})
		sid := v.Info.Sid
		bob.WaitPackets(sid, 200)
		if got := bob.Track(sid).Mime; got != "video/VP9" {
			t.Errorf("bob gets %s", got)
		}
		if got := ann.Subscribed(sid, "vp8"); slices.Contains(got, true) {
			t.Errorf("subscribed backup layers are %v while everyone decodes VP9", got)
		}
		if got := ann.Subscribed(sid, "vp9"); slices.Contains(got, false) {
			t.Errorf("subscribed VP9 layers are %v", got)
		}

		old := c.JoinWith("lyon", "standup", "old", client.Options{Codecs: []string{"video/VP8"}})
		ann.Wait("a request for the backup codec", func() bool { return slices.Equal(ann.Subscribed(sid, "vp8"), allLayers) })
		backup := ann.PublishBackup(v)
		if backup.Info.Sid != sid || len(backup.Info.Codecs) != 2 {
			t.Errorf("the backup is published as %v", backup.Info)
		}
		old.WaitPackets(sid, 200)
		if r := old.Track(sid); r.Mime != "video/VP8" || r.Corrupt.Load() > 0 || r.Keyframes.Load() == 0 || r.Disorder.Load() > 0 {
			t.Errorf("old gets %s, %d corrupt, %d keyframes, %d out of order", r.Mime, r.Corrupt.Load(), r.Keyframes.Load(), r.Disorder.Load())
		}
		if r := bob.Track(sid); r.Mime != "video/VP9" || r.Corrupt.Load() > 0 {
			t.Errorf("bob gets %s, %d corrupt", r.Mime, r.Corrupt.Load())
		}

		old.Close()
		ann.Wait("the backup codec to be disabled", func() bool { return slices.Equal(ann.Subscribed(sid, "vp8"), noLayers) })
		if got := ann.Subscribed(sid, "vp9"); !slices.Equal(got, allLayers) {
			t.Errorf("subscribed VP9 layers are %v afterwards", got)
		}
	})
}

// A client that supports none of a track's codecs gets a subscription error, and the publisher is not asked to send any
// codec for that client.
func TestNoCodecInCommon(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 22, 20*time.Millisecond, "paris", "lyon")
		ann := c.Join("paris", "standup", "ann")
		v := ann.PublishLayered("video/VP9", "", 25, 1000)
		responses := make(chan *livekit.SubscriptionResponse, 8)
		var offered atomic.Bool // whether the latest offer has an m-line for the track
		c.JoinWith("lyon", "standup", "old", client.Options{
			Codecs: []string{"video/VP8"},
			OnSignal: func(m *livekit.SignalResponse) {
				if o := m.GetOffer(); o != nil {
					offered.Store(strings.Contains(o.Sdp, v.Info.Sid))
				}
				if r := m.GetSubscriptionResponse(); r != nil {
					responses <- r
				}
			},
		})
		select {
		case r := <-responses:
			if r.TrackSid != v.Info.Sid || r.Err != livekit.SubscriptionError_SE_CODEC_UNSUPPORTED {
				t.Errorf("got %v", r)
			}
		case <-time.After(waitTimeout):
			t.Fatal("no subscription response")
		}
		time.Sleep(10 * time.Second)
		if got := ann.Subscribed(v.Info.Sid, "vp9"); slices.Contains(got, true) {
			t.Errorf("subscribed VP9 layers are %v while nobody decodes it", got)
		}
		if offered.Load() {
			t.Error("the track still has an m-line, so the client reports it as subscribed")
		}
	})
}

// Subscribers that support RED receive RED, whichever node they are on. The others receive plain Opus.
func TestREDOnlyForSupportingSubscribers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 23, 20*time.Millisecond, "paris", "lyon")
		with := client.Options{Codecs: []string{"audio/red", "video/VP8"}}
		ann := c.JoinWith("paris", "standup", "ann", with)
		viewers := make(map[string]*Client)
		for _, node := range []string{"paris", "lyon"} {
			viewers["plain "+node] = c.Join(node, "standup", "plain-"+node)
			viewers["taker "+node] = c.JoinWith(node, "standup", "taker-"+node, with)
		}
		a := ann.PublishRED(20)
		for name, cl := range viewers {
			cl.WaitPackets(a.Info.Sid, 200)
			r := cl.Track(a.Info.Sid)
			want := "audio/opus"
			if name[:5] == "taker" {
				want = "audio/red"
			}
			if r.Mime != want || r.Corrupt.Load() > 0 || (r.Redundant.Load() > 150) != (want == "audio/red") {
				t.Errorf("%s gets %s, %d with redundancy, %d corrupt", name, r.Mime, r.Redundant.Load(), r.Corrupt.Load())
			}
		}
	})
}

// For every codec, end-to-end encrypted payloads arrive unchanged over a lossy link, except for VP9 picture IDs.
func TestPayloadOfEveryCodecIsOpaque(t *testing.T) {
	codecs := []string{"video/VP9", "video/AV1", "video/H265", "video/H264"}
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 24, 20*time.Millisecond, "paris", "lyon")
		c.Net.Path("paris", "lyon", sim.Path{Delay: 20 * time.Millisecond, Loss: 0.03, Reorder: 0.02, Duplicate: 0.01})
		options := client.Options{Codecs: codecs}
		ann := c.JoinWith("paris", "standup", "ann", options)
		bob := c.JoinWith("lyon", "standup", "bob", options)
		for _, mime := range codecs {
			v := ann.PublishLayered(mime, "", 25, 1150)
			bob.WaitPackets(v.Info.Sid, 200)
			r := bob.Track(v.Info.Sid)
			if r.Mime != mime || r.Corrupt.Load() > 0 || r.Keyframes.Load() == 0 {
				t.Errorf("%s comes as %s, %d corrupt, %d keyframes", mime, r.Mime, r.Corrupt.Load(), r.Keyframes.Load())
			}
		}
	})
}

// With the REGRESSION and PREFER_REGRESSION policies, all subscribers switch to the backup codec, on the same RTP
// stream, as soon as one of them needs it. The publisher can then stop sending the primary codec.
func TestRegressionToBackupCodec(t *testing.T) {
	for _, policy := range []livekit.BackupCodecPolicy{livekit.BackupCodecPolicy_REGRESSION, livekit.BackupCodecPolicy_PREFER_REGRESSION} {
		t.Run(policy.String(), func(t *testing.T) { testCodecRegression(t, policy) })
	}
}

func testCodecRegression(t *testing.T, policy livekit.BackupCodecPolicy) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 25, 20*time.Millisecond, "paris", "lyon")
		ann := c.Join("paris", "standup", "ann")
		bob := c.Join("lyon", "standup", "bob")
		v := ann.PublishLayered("video/VP9", "video/VP8", 25, 1000, func(r *livekit.AddTrackRequest) {
			r.BackupCodecPolicy = policy
		})
		sid := v.Info.Sid
		bob.WaitPackets(sid, 100)
		c.JoinWith("paris", "standup", "old", client.Options{Codecs: []string{"video/VP8"}})
		ann.Wait("a request for the backup codec", func() bool { return slices.Equal(ann.Subscribed(sid, "vp8"), allLayers) })
		ann.PublishBackup(v)
		r := bob.Track(sid)
		bob.Wait("VP8 instead of VP9", func() bool { return r.Codec() == codec.VP8 })
		had, keys := r.Packets.Load(), r.Keyframes.Load()
		bob.WaitPackets(sid, had+100)
		if keys == 0 || r.Corrupt.Load() > 0 || r.Gaps.Load() > 5 {
			t.Errorf("bob gets %d keyframes, %d corrupt, %d gaps", keys, r.Corrupt.Load(), r.Gaps.Load())
		}
		ann.Wait("VP9 to be disabled", func() bool { return slices.Equal(ann.Subscribed(sid, "vp9"), noLayers) })
	})
}
