package integration

import (
	"testing"
	"time"
)

// Some clients only learn about a track from its first packet. On any node, they therefore receive one packet of a
// muted track before it is unmuted. The track then starts with a keyframe and has no sequence number gaps.
func TestMutedTrackSendsInitialPacket(t *testing.T) {
	inBothModes(t, func(t *testing.T, start starter) {
		c := start(75, 20*time.Millisecond, "paris", "lyon")
		ann := c.Join("paris", "standup", "ann")
		voice := ann.PublishAudio(20)
		face := ann.PublishVideo(2, 25, 600)
		tracks := map[string]string{"voice": voice.Info.Sid, "face": face.Info.Sid}
		for _, sid := range tracks {
			ann.Mute(sid, true)
		}
		time.Sleep(2 * time.Second)
		for _, node := range []string{"paris", "lyon"} {
			bob := c.Join(node, "standup", "in-"+node)
			for what, sid := range tracks {
				bob.Wait("the first packet of "+what, func() bool { return bob.Track(sid) != nil })
			}
			time.Sleep(3 * time.Second)
			for what, sid := range tracks {
				r := bob.Track(sid)
				if o, n := r.Openings.Load(), r.Packets.Load(); o != 1 || n != 0 {
					t.Errorf("%s: %d openings of %s and %d packets while muted", node, o, what, n)
				}
				ann.Mute(sid, false)
			}
			for what, sid := range tracks {
				bob.WaitPackets(sid, 50)
				r := bob.Track(sid)
				if g, d := r.Gaps.Load(), r.Disorder.Load(); g > 0 || d > 0 {
					t.Errorf("%s: %s: %d numbers missing, %d out of order", node, what, g, d)
				}
				ann.Mute(sid, true)
			}
			if !bob.Track(face.Info.Sid).Keyed.Load() {
				t.Errorf("%s: the video does not start with a keyframe", node)
			}
			time.Sleep(2 * time.Second)
		}
	})
}
