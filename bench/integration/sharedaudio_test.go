package integration

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/load/client"
	"maille/node/rtc"
	"maille/proto/livekit"
)

// sharedPackets returns the packets that have arrived on the shared streams, and fails the test if one is missing.
func (p *Client) sharedPackets() (n uint64) {
	p.c.t.Helper()
	for i := range rtc.SharedStreams {
		if r := p.Track(string(rtc.SharedSid(i))); r != nil {
			if n += r.Packets.Load(); r.Gaps.Load()+r.Corrupt.Load() > 0 {
				p.c.t.Errorf("stream %d: %d gaps, %d corrupt packets", i, r.Gaps.Load(), r.Corrupt.Load())
			}
		}
	}
	return n
}

func TestSharedAudio(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 620, 90*time.Millisecond, "paris", "reunion")
		page := c.JoinWith("paris", "hall", "page", client.Options{BuiltInPage: true, NoAutoSubscribe: true, SDK: livekit.ClientInfo_JS})
		page.PublishAudio(20)
		var speakers []*Client
		var mics []string
		for i := range rtc.SharedStreams + 2 {
			s := c.JoinWith([]string{"paris", "reunion"}[i%2], "hall", fmt.Sprint("speaker-", i), client.Options{NoAutoSubscribe: true, Codecs: []string{"video/VP8", rtc.MimeRED}})
			publish := []func(uint8) *client.Published{s.PublishAudio, s.PublishAudio, s.PublishRED}[i%3]
			speakers, mics = append(speakers, s), append(mics, publish(20).Info.Sid)
			s.Mute(mics[i], true)
		}
		time.Sleep(time.Second)
		page.Send(livekit.Request(&livekit.SharedAudioRequest{Enabled: true}))
		time.Sleep(7 * time.Second) // unused remote tracks would be closed by now

		// speak unmutes a microphone for 50 packets a second, and checks what arrives on all streams together.
		speak := func(when string, i int, d time.Duration, want uint64, meanwhile func()) {
			t.Helper()
			before := page.sharedPackets() + page.Packets(mics[i])
			speakers[i].Mute(mics[i], false)
			meanwhile()
			time.Sleep(d)
			speakers[i].Mute(mics[i], true)
			time.Sleep(1200 * time.Millisecond)
			if got := page.sharedPackets() + page.Packets(mics[i]) - before; got+1 < want || got > want+1 {
				t.Errorf("%s: %d packets of speaker %d, want %d", when, got, i, want)
			}
		}
		for i := range speakers {
			if speak("in turn", i, time.Second, 50, func() {}); page.Track(mics[i]) != nil {
				t.Errorf("speaker %d has a subscription", i)
			}
		}

		camera := speakers[1].PublishVideo(1, 10, 100).Info.Sid
		speak("coming on screen", 1, 3*time.Second, 200, func() {
			time.Sleep(time.Second)
			page.Subscribe(true, camera)
		})
		if own := page.Track(mics[1]); own == nil || own.Packets.Load() < 25 {
			t.Error("a speaker on screen has no audio stream for lip sync")
		}
		speak("going off screen", 1, time.Second, 100, func() {
			time.Sleep(time.Second)
			page.Subscribe(false, camera)
		})

		page.Subscribe(false, mics[0])
		speak("unsubscribed", 0, time.Second, 0, func() {})
		speakers[2].Send(&livekit.SignalRequest{Message: &livekit.SignalRequest_SubscriptionPermission{SubscriptionPermission: new(livekit.SubscriptionPermission)}})
		speak("not permitted", 2, time.Second, 0, func() {})
	})
}
