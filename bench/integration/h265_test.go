package integration

import (
	"slices"
	"testing"
	"time"

	"maille/bench/load/client"
	"maille/proto/livekit"
)

// A subscriber on another node receives an H.265 track if it supports the codec, and the backup codec otherwise.
func TestH265(t *testing.T) {
	inBothModes(t, func(t *testing.T, start starter) {
		c := start(75, 20*time.Millisecond, "paris", "lyon")
		modern, old := client.Options{Codecs: []string{"video/H265", "video/VP8"}}, client.Options{Codecs: []string{"video/VP8"}}
		ann := c.JoinWith("paris", "standup", "ann", modern)
		if !slices.ContainsFunc(ann.Join().EnabledPublishCodecs, func(c *livekit.Codec) bool { return c.Mime == "video/H265" }) {
			t.Errorf("not among what may be published: %v", ann.Join().EnabledPublishCodecs)
		}
		v := ann.PublishLayered("video/H265", "video/VP8", 25, 1000, func(r *livekit.AddTrackRequest) {
			r.BackupCodecPolicy = livekit.BackupCodecPolicy_SIMULCAST
		})
		sid := v.Info.Sid
		if v.Info.MimeType != "video/H265" || len(v.Info.Codecs) != 2 {
			t.Errorf("published as %v", v.Info)
		}
		bob := c.JoinWith("lyon", "standup", "bob", modern)
		bob.WaitPackets(sid, 100)
		if got := ann.Subscribed(sid, "vp8"); slices.Contains(got, true) {
			t.Errorf("subscribed backup layers are %v while everyone decodes H265", got)
		}
		eve := c.JoinWith("lyon", "standup", "eve", old)
		ann.Wait("a request for the backup codec", func() bool { return slices.Equal(ann.Subscribed(sid, "vp8"), allLayers) })
		ann.PublishBackup(v)
		eve.WaitPackets(sid, 100)
		bob.More(sid, 100)
		for who, want := range map[*Client]string{bob: "video/H265", eve: "video/VP8"} {
			if r := who.Track(sid); r.Mime != want || r.Corrupt.Load() > 0 || r.Keyframes.Load() == 0 {
				t.Errorf("%s gets %s, want %s; %d corrupt, %d keyframes", who.Join().Participant.Identity, r.Mime, want, r.Corrupt.Load(), r.Keyframes.Load())
			}
		}
	})
}
