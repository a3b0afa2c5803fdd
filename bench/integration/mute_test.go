package integration

import (
	"slices"
	"testing"
	"time"

	"maille/bench/load/client"
	"maille/proto/livekit"
)

// Audio from a muted client that keeps sending is not forwarded on any node. After unmuting, the audio resumes with no
// sequence number gaps.
func TestMutedIsNotHeard(t *testing.T) {
	inBothModes(t, func(t *testing.T, start starter) {
		c := start(73, 20*time.Millisecond, "paris", "lyon")
		ann := c.Join("paris", "standup", "ann")
		voice := ann.PublishAudio(20)
		sid := voice.Info.Sid
		for _, node := range []string{"paris", "lyon"} {
			bob := c.Join(node, "standup", "in-"+node)
			bob.WaitPackets(sid, 50)
			ann.Mute(sid, true)
			time.Sleep(time.Second)
			r := bob.Track(sid)
			before, sent := r.Packets.Load(), voice.Sent[0].Load()
			time.Sleep(4 * time.Second)
			if n := r.Packets.Load() - before; n > 0 {
				t.Errorf("%s: %d of %d packets came while muted", node, n, voice.Sent[0].Load()-sent)
			}
			if bob.Speaking(ann.Join().Participant.Sid) {
				t.Errorf("%s: speaks while muted", node)
			}
			ann.Mute(sid, false)
			bob.WaitPackets(sid, before+100)
			if n := r.Gaps.Load(); n > 0 {
				t.Errorf("%s: %d numbers missing", node, n)
			}
		}
	})
}

// Muted video is not forwarded, in either the primary or the backup codec. After unmuting, it resumes with a keyframe.
func TestMutedIsNotSeen(t *testing.T) {
	inBothModes(t, func(t *testing.T, start starter) {
		c := start(74, 20*time.Millisecond, "paris", "lyon")
		ann := c.Join("paris", "standup", "ann")
		v := ann.PublishLayered("video/VP9", "video/VP8", 25, 1000, func(r *livekit.AddTrackRequest) {
			r.BackupCodecPolicy = livekit.BackupCodecPolicy_SIMULCAST
		})
		sid := v.Info.Sid
		watchers := map[string]*Client{
			"here":  c.Join("paris", "standup", "bob"),
			"there": c.Join("lyon", "standup", "eve"),
			"old":   c.JoinWith("lyon", "standup", "old", client.Options{Codecs: []string{"video/VP8"}}),
		}
		ann.Wait("a request for the backup codec", func() bool { return slices.Equal(ann.Subscribed(sid, "vp8"), allLayers) })
		backup := ann.PublishBackup(v)
		for _, w := range watchers {
			w.WaitPackets(sid, 50)
		}
		for _, round := range []time.Duration{4 * time.Second, 15 * time.Second} {
			ann.Mute(sid, true)
			time.Sleep(time.Second)
			asked, before, keys, gaps := v.Keyframes.Load()+backup.Keyframes.Load(), map[string]uint64{}, map[string]uint64{}, map[string]uint64{}
			for where, w := range watchers {
				r := w.Track(sid)
				before[where], keys[where], gaps[where] = r.Packets.Load(), r.Keyframes.Load(), r.Gaps.Load()
			}
			late := c.Join("lyon", "standup", "late") // a new subscriber normally triggers keyframe requests
			time.Sleep(round)
			late.Close()
			if n := v.Keyframes.Load() + backup.Keyframes.Load() - asked; n > 0 {
				t.Errorf("%d keyframes asked for while muted", n)
			}
			for where, w := range watchers {
				if n := w.Track(sid).Packets.Load() - before[where]; n > 0 {
					t.Errorf("%s: %d packets came while muted", where, n)
				}
			}
			ann.Mute(sid, false)
			for where, w := range watchers {
				r := w.Track(sid)
				w.WaitPackets(sid, before[where]+100)
				if r.Keyframes.Load() == keys[where] {
					t.Errorf("%s: resumed without a keyframe", where)
				}
				if g, d := r.Gaps.Load()-gaps[where], r.Disorder.Load(); g > 0 || d > 0 {
					t.Errorf("%s: %d numbers missing, %d out of order", where, g, d)
				}
			}
		}
	})
}
