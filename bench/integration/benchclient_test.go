package integration

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/pion/webrtc/v4"

	"maille/bench/load/client"
	"maille/proto/livekit"
)

// A publisher joins again, and publishes audio before video. The subscriber's video m-line is then inactive in two
// consecutive offers before it is reused. The node spares the Go SDK such offers, but not a client that reports a browser's SDK.
func TestClientReceivesOnAReusedMLine(t *testing.T) {
	for _, sdk := range []livekit.ClientInfo_SDK{livekit.ClientInfo_JS, livekit.ClientInfo_GO} {
		t.Run(sdk.String(), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := Start(t, 45, 0, "paris")
				ann := c.JoinWith("paris", "standup", "ann", client.Options{SDK: sdk})
				for range 2 {
					bob := c.Join("paris", "standup", "bob")
					ann.WaitPackets(bob.PublishAudio(20).Info.Sid, 1)
					ann.WaitPackets(bob.PublishVideo(1, 10, 200).Info.Sid, 1)
					check(t, bob.Close())
					time.Sleep(time.Second)
				}
				if n := len(ann.Subscriber().GetTransceivers()); n != 2 {
					t.Errorf("ann has %d media m-lines, want 2 that were reused", n)
				}
			})
		})
	}
}

// The signalling connection breaks between the client's offer and its answer, which pion cannot roll back.
func TestClientResumesWithAnUnansweredOffer(t *testing.T) {
	inModes(t, []bool{true, false}, func(t *testing.T, start starter) {
		c := start(46, 20*time.Millisecond, "paris", "lyon")
		bob := c.Join("paris", "standup", "bob")
		ann := c.JoinFrom("lyon", "paris", "standup", "ann")
		for range 2 { // with two connections, the first offer is the publisher's very first
			ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
			defer cancel()
			var video *client.Published
			published := make(chan error, 1)
			go func() {
				var err error
				video, err = ann.Client.PublishVideo(ctx, 1, 10, 200)
				published <- err
			}()
			for ann.Publisher().SignalingState() != webrtc.SignalingStateHaveLocalOffer && ctx.Err() == nil {
				time.Sleep(time.Millisecond)
			}
			ann.Resume()
			check(t, errors.Join(<-published, ann.Err()))
			bob.WaitPackets(video.Info.Sid, 3)
		}
		ann.Stays()
	})
}
