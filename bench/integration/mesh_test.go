package integration

import (
	"testing"
	"testing/synctest"
	"time"
)

// Three participants in three regions, 20 ms apart, receive each other's audio and video.
func TestThreeRegionsOneMeeting(t *testing.T) {
	inBothModes(t, func(t *testing.T, start starter) {
		c := start(1, 20*time.Millisecond, "paris", "lyon", "marseille")

		clients := map[string]*Client{}
		audio, video := map[string]string{}, map[string]string{}
		for _, name := range []string{"paris", "lyon", "marseille"} {
			cl := c.Join(name, "standup", "in-"+name)
			clients[name] = cl
			a := cl.PublishAudio(20)
			v := cl.PublishVideo(3, 30, 1000)
			audio[name], video[name] = a.Info.Sid, v.Info.Sid
		}
		for at, cl := range clients {
			for from := range clients {
				if at == from {
					continue
				}
				cl.WaitPackets(audio[from], 100)
				cl.WaitPackets(video[from], 100)
				r := cl.Track(video[from])
				if r.Keyframes.Load() == 0 || r.Disorder.Load() > 0 {
					t.Errorf("%s sees %s: %d keyframes, %d frames out of order", at, from, r.Keyframes.Load(), r.Disorder.Load())
				}
				sid := cl.Participants()["in-"+from].Sid
				cl.Wait(from+" speaking", func() bool { return cl.Speaking(sid) })
			}
		}
		shown := c.Show("lyon", "standup")
		if got := len(shown.Room.Serving); got != 3 {
			t.Errorf("room served in %d regions, want 3: %v", got, shown.Room.Serving)
		}
		if n := len(crossings(shown)); n != 12 {
			t.Errorf("%d tracks cross a link, want 12: 6 tracks to 2 nodes each, once", n)
		}
	})
}

// A client's WebSocket terminates in one region while its media is served in another.
func TestSignallingIsProxied(t *testing.T) {
	inBothModes(t, func(t *testing.T, start starter) {
		c := start(2, 20*time.Millisecond, "paris", "lyon", "marseille")
		ann := c.Join("paris", "standup", "ann", "lyon")
		if got := ann.Join().Participant.Region; got != "lyon" {
			t.Fatalf("served in %q, want lyon", got)
		}
		bob := c.Join("marseille", "standup", "bob")
		a := ann.PublishAudio(20)
		bob.WaitPackets(a.Info.Sid, 50)
		shown := c.Show("marseille", "standup")
		for _, s := range shown.Room.Serving {
			if s.Region == "paris" {
				t.Errorf("paris serves the room although nobody's media is there: %v", shown.Room.Serving)
			}
		}
	})
}

// While a link is down, the meeting continues on both sides. Media flows between them again once the link is restored.
func TestLinkCutAndHealed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 3, 20*time.Millisecond, "paris", "lyon", "marseille")
		ann := c.Join("paris", "standup", "ann")
		bob := c.Join("lyon", "standup", "bob")
		a := ann.PublishAudio(20)
		bob.WaitPackets(a.Info.Sid, 50)
		c.Net.Cut("paris", "lyon")
		time.Sleep(5 * time.Second)
		if _, ok := bob.Participants()["ann"]; !ok {
			t.Error("a link failure removed a connected participant")
		}
		c.Net.Heal("paris", "lyon")
		bob.More(a.Info.Sid, 100)
	})
}

// Participants in different regions join a new room concurrently. The room is created only once.
func TestRoomPlacedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 4, 20*time.Millisecond, "paris", "lyon", "marseille")
		sids := make(chan string, 3)
		for _, name := range []string{"paris", "lyon", "marseille"} {
			go func() { sids <- c.Join(name, "standup", "in-"+name).Join().Room.Sid }()
		}
		first := <-sids
		for range 2 {
			if sid := <-sids; sid != first {
				t.Errorf("two instances of one room: %s and %s", first, sid)
			}
		}
	})
}

// If the same identity joins on another node, only its earlier session is closed. bench/robustness covers clients
// with one peer connection.
func TestDuplicateIdentityAcrossNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 6, 20*time.Millisecond, "paris", "lyon")
		first := c.Join("paris", "standup", "ann")
		second := c.Join("lyon", "standup", "ann")
		first.Ends("DUPLICATE_IDENTITY DISCONNECT")
		time.Sleep(time.Second)
		second.Stays()
	})
}
