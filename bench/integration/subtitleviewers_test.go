package integration

import (
	"testing"
	"testing/synctest"
	"time"

	"maille/node/auth"
	"maille/proto/livekit"
)

// toggleSubtitles makes the calls of La Suite Meet's subtitle button.
func (c *speechCluster) toggleSubtitles(node, identity string, show bool) {
	c.t.Helper()
	api, attributes := c.adminOf(node, "standup"), map[string]string{"subtitles": ""}
	if show {
		attributes["subtitles"] = "true"
	}
	api.do("RoomService/UpdateParticipant", &livekit.UpdateParticipantRequest{Room: "standup", Identity: identity, Attributes: attributes}, new(livekit.ParticipantInfo))
	if show {
		api.do("AgentDispatchService/CreateDispatch", subtitleDispatch("standup", ""), new(livekit.AgentDispatch))
	}
}

// expectTranscribed lets a participant speak, and checks whether the speech server hears it.
func (c *speechCluster) expectTranscribed(when string, k *talker, want bool) {
	c.t.Helper()
	time.Sleep(time.Second)
	before, _, _ := c.server.received()
	k.say()
	after, _, _ := c.server.received()
	if got := len(after) - len(before); got > 1 || (got == 1) != want {
		c.t.Errorf("%s: %d requests to the speech server, want one: %t", when, got, want)
	}
}

func TestSubtitlesFollowTheirViewers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startSpeechCluster(t, 21, nil, "paris", "lyon", "brest")
		ann := c.talker("lyon", "ann")
		c.Join("paris", "standup", "bob")
		eve := c.Join("lyon", "standup", "eve")
		c.toggleSubtitles("brest", "bob", true)
		c.toggleSubtitles("paris", "eve", true)
		c.toggleSubtitles("lyon", "bob", false)
		time.Sleep(40 * time.Second)
		c.expectTranscribed("with one viewer left", ann, true)
		_ = eve.Close()
		time.Sleep(25 * time.Second)
		c.expectTranscribed("25 s after the last viewer left", ann, true)
		time.Sleep(3 * time.Second)
		c.expectTranscribed("30 s after the last viewer left", ann, false)

		c.toggleSubtitles("brest", "bob", true)
		c.expectTranscribed("shown again", ann, true)
		c.toggleSubtitles("brest", "bob", false)
		time.Sleep(30 * time.Second)
		c.expectTranscribed("hidden again", ann, false)
		far := c.talker("brest", "far")
		c.expectTranscribed("on a node that has never seen a viewer", far, false)
		c.Kill("lyon")
		time.Sleep(2 * time.Second)
		ann.resumeVia("brest")
		c.expectTranscribed("after a failover", ann, false)
		c.toggleSubtitles("brest", "bob", true)
		c.expectTranscribed("shown after a failover", ann, true)
	})
}

func TestViewersOnlyStopDispatchesWithoutMetadata(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startSpeechCluster(t, 22, nil, "paris")
		ann := c.talker("paris", "ann")
		c.toggleSubtitles("paris", "ann", true)
		c.toggleSubtitles("paris", "ann", false) // a double click
		dispatch := c.transcribe("paris", `{"transcript":true}`)
		time.Sleep(time.Minute)
		c.expectTranscribed("for a transcript", ann, true)
		c.stopTranscribing("paris", dispatch)
		c.expectTranscribed("after the transcript", ann, false)
	})
}

// An application that does not mark viewers keeps its subtitles, even if a participant sets the attribute.
func TestParticipantCannotStopSubtitles(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startSpeechCluster(t, 23, nil, "paris")
		ann := c.talker("paris", "ann")
		eve := c.JoinAs("paris", &auth.Claims{Identity: "eve", Video: &auth.Grants{RoomJoin: true, Room: "standup", CanUpdateOwnMetadata: new(true)}})
		c.transcribe("paris", "")
		for _, value := range []string{"true", ""} {
			eve.Send(&livekit.SignalRequest{Message: &livekit.SignalRequest_UpdateMetadata{
				UpdateMetadata: &livekit.UpdateParticipantMetadata{Attributes: map[string]string{"subtitles": value}},
			}})
			time.Sleep(time.Second)
		}
		time.Sleep(time.Minute)
		c.expectTranscribed("without viewers", ann, true)
	})
}
