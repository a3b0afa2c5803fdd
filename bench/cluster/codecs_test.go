package cluster

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/load/client"
	"maille/bench/sim"
	"maille/proto/livekit"
	"maille/relay/codec"
)

var (
	off = []bool{false, false, false}
	all = []bool{true, true, true}
)

// While a subscriber on another node can decode only VP8, the publisher of VP9 also sends its
// backup codec. Only that subscriber gets it.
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
			t.Errorf("the backup is told %v while everyone decodes VP9", got)
		}
		if got := ann.Subscribed(sid, "vp9"); slices.Contains(got, false) {
			t.Errorf("VP9 is told %v", got)
		}

		old := c.JoinWith("lyon", "standup", "old", client.Options{Codecs: []string{"video/VP8"}})
		ann.Wait("the backup's turn", func() bool { return slices.Equal(ann.Subscribed(sid, "vp8"), all) })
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
		ann.Wait("the backup's end", func() bool { return slices.Equal(ann.Subscribed(sid, "vp8"), off) })
		if got := ann.Subscribed(sid, "vp9"); !slices.Equal(got, all) {
			t.Errorf("VP9 is told %v afterwards", got)
		}
	})
}

// A client that supports none of a track's codecs gets an error, and the publisher sends nothing
// for it.
func TestNoCodecInCommon(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 22, 20*time.Millisecond, "paris", "lyon")
		ann := c.Join("paris", "standup", "ann")
		v := ann.PublishLayered("video/VP9", "", 25, 1000)
		told := make(chan *livekit.SubscriptionResponse, 8)
		c.JoinWith("lyon", "standup", "old", client.Options{
			Codecs: []string{"video/VP8"},
			OnSignal: func(m *livekit.SignalResponse) {
				if r := m.GetSubscriptionResponse(); r != nil {
					told <- r
				}
			},
		})
		select {
		case r := <-told:
			if r.TrackSid != v.Info.Sid || r.Err != livekit.SubscriptionError_SE_CODEC_UNSUPPORTED {
				t.Errorf("told %v", r)
			}
		case <-time.After(patience):
			t.Fatal("not told")
		}
		time.Sleep(10 * time.Second)
		if got := ann.Subscribed(v.Info.Sid, "vp9"); slices.Contains(got, true) {
			t.Errorf("VP9 is told %v while nobody decodes it", got)
		}
	})
}

// Subscribers that support RED get it, on any node. Others get plain Opus.
func TestRedundancyForThoseWhoTakeIt(t *testing.T) {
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

// For every codec, end-to-end encrypted payloads arrive unchanged over a path with loss, except
// for the picture IDs of VP9.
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

// With the policies REGRESSION and PREFER_REGRESSION, everybody gets the backup codec as soon as
// one subscriber needs it, in the same stream. The publisher can then stop the first codec.
func TestRegressionToTheBackup(t *testing.T) {
	for _, policy := range []livekit.BackupCodecPolicy{livekit.BackupCodecPolicy_REGRESSION, livekit.BackupCodecPolicy_PREFER_REGRESSION} {
		t.Run(policy.String(), func(t *testing.T) { regression(t, policy) })
	}
}

func regression(t *testing.T, policy livekit.BackupCodecPolicy) {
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
		ann.Wait("the backup's turn", func() bool { return slices.Equal(ann.Subscribed(sid, "vp8"), all) })
		ann.PublishBackup(v)
		r := bob.Track(sid)
		bob.Wait("VP8 instead of VP9", func() bool { return r.Codec() == codec.VP8 })
		had, keys := r.Packets.Load(), r.Keyframes.Load()
		bob.WaitPackets(sid, had+100)
		if keys == 0 || r.Corrupt.Load() > 0 || r.Gaps.Load() > 5 {
			t.Errorf("bob gets %d keyframes, %d corrupt, %d gaps", keys, r.Corrupt.Load(), r.Gaps.Load())
		}
		ann.Wait("VP9's end", func() bool { return slices.Equal(ann.Subscribed(sid, "vp9"), off) })
	})
}
