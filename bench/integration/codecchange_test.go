package integration

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/pion/rtcp"

	"maille/bench/load/client"
	"maille/proto/livekit"
	"maille/relay/codec"
)

// requestKeyframes acts like a browser whose decoder fails, until done returns true or the time is over.
func requestKeyframes(t *testing.T, c *Client, limit time.Duration, done func() bool) {
	t.Helper()
	for end := time.Now().Add(limit); time.Now().Before(end) && !done(); time.Sleep(200 * time.Millisecond) {
		for _, r := range c.Subscriber().GetReceivers() {
			for _, track := range r.Tracks() {
				request := &rtcp.PictureLossIndication{MediaSSRC: uint32(track.SSRC())}
				check(t, c.Subscriber().WriteRTCP([]rtcp.Packet{request}))
			}
		}
	}
}

func TestUndecodableVideoGetsTheBackupCodec(t *testing.T) {
	browser := client.Options{SDK: livekit.ClientInfo_JS}
	page := client.Options{BuiltInPage: true}
	for name, tt := range map[string]struct {
		viewer     client.Options
		encryption livekit.Encryption_Type
		playsFor   time.Duration
		reports    bool // like the built-in page, instead of requesting keyframes
		want       bool
	}{
		"failing decoder":            {viewer: browser, want: true},
		"missing key":                {viewer: browser, encryption: livekit.Encryption_GCM},
		"decoder lost in background": {viewer: browser, playsFor: 3 * time.Second},
		"periodic requests of pion":  {},
		"report":                     {viewer: page, reports: true, want: true},
		"report with a missing key":  {viewer: page, reports: true, encryption: livekit.Encryption_GCM},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := Start(t, 27, 20*time.Millisecond, "paris", "lyon")
				ann := c.Join("paris", "standup", "ann")
				v := ann.PublishLayered("video/VP9", "video/VP8", 10, 200, func(r *livekit.AddTrackRequest) {
					r.Encryption = tt.encryption
				})
				sid := v.Info.Sid
				bob := c.JoinWith("lyon", "standup", "bob", tt.viewer)
				bob.WaitPackets(sid, 1)
				time.Sleep(tt.playsFor)
				asked := func() bool { return slices.Contains(ann.Subscribed(sid, "vp8"), true) }
				start := time.Now()
				if tt.reports {
					bob.Send(livekit.Request(&livekit.UndecodableVideo{TrackSid: sid}))
					time.Sleep(time.Second)
				} else {
					requestKeyframes(t, bob, 5*time.Second, asked)
				}
				if asked() != tt.want {
					t.Fatalf("the backup codec is requested: %t, want %t", asked(), tt.want)
				}
				if !tt.want {
					return
				}
				ann.PublishBackup(v)
				bob.Wait("VP8", func() bool { return bob.Track(sid).Codec() == codec.VP8 })
				if took := time.Since(start); took > 3*time.Second {
					t.Errorf("the fallback took %v", took)
				}
			})
		})
	}
}

// A viewer complains, and the publisher announces its backup codec. Every viewer keeps the primary codec for as long as
// the backup sends nothing.
func TestCodecChangeKeepsTheOldStream(t *testing.T) {
	for name, flows := range map[string]bool{"slow backup": true, "backup without media": false} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := Start(t, 28, 20*time.Millisecond, "paris", "lyon")
				ann := c.Join("paris", "standup", "ann")
				v := ann.PublishLayered("video/VP9", "video/VP8", 10, 200)
				sid := v.Info.Sid
				viewers := []*Client{c.Join("paris", "standup", "bob"), c.Join("lyon", "standup", "eve")}
				for _, viewer := range viewers {
					viewer.WaitPackets(sid, 30)
					viewer.Track(sid).Longest.Store(0)
				}
				viewers[1].Send(livekit.Request(&livekit.UndecodableVideo{TrackSid: sid}))
				ann.Wait("a request for VP8", func() bool { return slices.Contains(ann.Subscribed(sid, "vp8"), true) })
				backup, err := v.PublishBackup(t.Context(), 1, 1, 200) // its first frame takes a second
				check(t, err)
				want := codec.VP8
				if !flows {
					backup.Stop()
					want = codec.VP9
					time.Sleep(5 * time.Second)
				}
				for i, viewer := range viewers {
					r := viewer.Track(sid)
					c.waitFor(waitTimeout, "the expected codec", func() bool { return r.Codec() == want })
					if !flows {
						viewer.More(sid, 10)
					}
					if gap := time.Duration(r.Longest.Load()); gap > 200*time.Millisecond || r.Corrupt.Load() > 0 {
						t.Errorf("viewer %d: a gap of %v, %d corrupt", i, gap, r.Corrupt.Load())
					}
				}
			})
		})
	}
}

// A viewer that joined during a regression has an m-line without the primary codec. If it cannot decode the backup
// codec, it gets a new m-line.
func TestLateViewerReturnsToThePrimaryCodec(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 29, 20*time.Millisecond, "paris")
		ann := c.Join("paris", "standup", "ann")
		v := ann.PublishLayered("video/VP9", "video/VP8", 10, 200)
		sid := v.Info.Sid
		_, err := v.PublishBackup(t.Context(), 1, 10, 200)
		check(t, err)
		time.Sleep(time.Second)
		bob := c.JoinWith("paris", "standup", "bob", client.Options{SDK: livekit.ClientInfo_JS})
		bob.WaitPackets(sid, 1)
		first := bob.Track(sid)
		requestKeyframes(t, bob, 1800*time.Millisecond, func() bool { return false })
		c.waitFor(waitTimeout, "VP9", func() bool { return bob.Track(sid).Codec() == codec.VP9 })
		if first.Mime != "video/VP8" {
			t.Errorf("bob started with %s", first.Mime)
		}
	})
}
