package cluster

import (
	"net/netip"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"maille/bench/load/client"
	"maille/proto/livekit"
)

// heard returns the numbers in the messages that a client got from a sender, without those that
// it got again after a resume.
func heard(cl *Client, from string) (got []int) {
	var last uint32
	for _, p := range cl.Data() {
		if p.ParticipantIdentity != from || p.Sequence <= last {
			continue
		}
		last = p.Sequence
		got = append(got, int(p.Sequence))
	}
	return got
}

// upTo returns the numbers from 1 to n.
func upTo(n int) []int {
	out := make([]int, n)
	for i := range out {
		out[i] = i + 1
	}
	return out
}

// partings counts how often a client learned that somebody had left.
type partings struct{ n atomic.Int32 }

func (g *partings) see(m *livekit.SignalResponse) {
	for _, p := range m.GetUpdate().GetParticipants() {
		if p.State == livekit.ParticipantInfo_DISCONNECTED {
			g.n.Add(1)
		}
	}
}

// has returns the state of received data that a client sends for a resume.
func has(cl *Client, from *Client, identity string) *livekit.SignalRequest {
	all := heard(cl, identity)
	state := &livekit.DataChannelReceiveState{PublisherSid: from.Join().Participant.Sid, LastSeq: uint32(len(all))}
	return &livekit.SignalRequest{Message: &livekit.SignalRequest_SyncState{SyncState: &livekit.SyncState{
		DatachannelReceiveStates: []*livekit.DataChannelReceiveState{state},
	}}}
}

// If the media of a client is interrupted until ICE fails, the node asks it to resume. It keeps
// its session, gets the messages that it has missed, and others notice nothing.
func TestFailedTransportResumesWhole(t *testing.T) {
	bothForms(t, func(t *testing.T, start starter) {
		c := start(41, 20*time.Millisecond, "paris", "lyon")
		var seen partings
		ann := c.JoinWith("paris", "standup", "ann", client.Options{OnSignal: seen.see})
		asked := make(chan *livekit.LeaveRequest, 4)
		bob := c.JoinWith("lyon", "standup", "bob", client.Options{OnSignal: func(m *livekit.SignalResponse) {
			if l := m.GetLeave(); l != nil {
				asked <- l
			}
		}})
		ann.OpenData()
		bob.OpenData()
		sent := 0
		say := func() {
			t.Helper()
			ann.SendData(true, number(sent, 100))
			sent++
		}
		say()
		node := c.Nodes["lyon"].Host.IP().String()
		c.Net.Drop(func(from, to netip.AddrPort, _ []byte) bool { return to.String() == node+":7882" })
		var leave *livekit.LeaveRequest
		for began := time.Now(); leave == nil && time.Since(began) < time.Minute; time.Sleep(100 * time.Millisecond) {
			select {
			case leave = <-asked:
			default:
			}
			say()
		}
		if leave.GetAction() != livekit.LeaveRequest_RESUME {
			t.Fatalf("bob was told %v", leave)
		}
		c.Net.Drop(nil)
		bob.Resume()
		bob.Send(has(bob, ann, "ann"))
		for range 20 {
			say()
			time.Sleep(50 * time.Millisecond)
		}
		bob.Wait("what ann said", func() bool { return slices.Equal(heard(bob, "ann"), upTo(sent)) })
		if n := seen.n.Load(); n > 0 {
			t.Errorf("ann was told %d times that somebody left", n)
		}
		if sid := ann.Participants()["bob"].GetSid(); sid != bob.Join().Participant.Sid {
			t.Errorf("ann knows bob as %s, he is %s", sid, bob.Join().Participant.Sid)
		}
	})
}

// A client that resumes repeatedly misses no message, and none of its own is lost.
func TestResumesInTheMiddleOfTalk(t *testing.T) {
	bothForms(t, func(t *testing.T, start starter) {
		c := start(42, 20*time.Millisecond, "paris", "lyon")
		ann := c.Join("paris", "standup", "ann")
		bob := c.Join("lyon", "standup", "bob")
		people := []*Client{ann, bob}
		for _, cl := range people {
			cl.OpenData()
		}
		const rounds, each = 6, 400
		for range rounds {
			bob.Resume()
			bob.Send(has(bob, ann, "ann"))
			for i := range each {
				for _, cl := range people {
					cl.SendData(true, number(i, 100))
				}
				time.Sleep(5 * time.Millisecond)
			}
		}
		for i, of := range []string{"bob", "ann"} {
			cl := people[i]
			cl.Wait("all that was said", func() bool { return slices.Equal(heard(cl, of), upTo(rounds*each)) })
		}
	})
}

// If a client closes one of its peer connections but keeps the WebSocket, the node tells it at
// once to join again.
func TestEndedConnectionIsNotKept(t *testing.T) {
	bothForms(t, func(t *testing.T, start starter) {
		c := start(43, 20*time.Millisecond, "paris", "lyon")
		ann := c.Join("paris", "standup", "ann")
		bob := c.Join("lyon", "standup", "bob")
		bob.OpenData()
		check(t, bob.Publisher().Close())
		began := time.Now()
		bob.Ends("STATE_MISMATCH RECONNECT")
		if took := time.Since(began); took > 2*time.Second {
			t.Errorf("bob was told after %v", took)
		}
		ann.Wait("bob's end", func() bool { return ann.Participants()["bob"] == nil })
	})
}

// A client that resumes more often than ICE may restart continues while its media works. If that
// fails, the node asks it to resume, and then to join again because no restart is left.
func TestResumesBeyondTheBoundEndInAJoin(t *testing.T) {
	bothForms(t, func(t *testing.T, start starter) {
		c := start(44, 20*time.Millisecond, "paris")
		ann := c.Join("paris", "standup", "ann")
		sound := ann.PublishAudio(20)
		asked := make(chan *livekit.LeaveRequest, 16)
		bob := c.JoinWith("paris", "standup", "bob", client.Options{OnSignal: func(m *livekit.SignalResponse) {
			if l := m.GetLeave(); l != nil {
				asked <- l
			}
		}})
		bob.WaitPackets(sound.Info.Sid, 10)
		told := func(within time.Duration) *livekit.LeaveRequest {
			select {
			case l := <-asked:
				return l
			case <-time.After(within):
				return nil
			}
		}
		const most = 8 // rtc.maxRestarts
		for range most {
			bob.Resume()
			if l := told(2 * time.Second); l != nil {
				t.Fatalf("bob was told %v", l)
			}
		}
		node := c.Nodes["paris"].Host.IP().String()
		const bobs = "10.1.0.3" // the second client's
		c.Net.Drop(func(a, b netip.AddrPort, _ []byte) bool {
			return b.String() == node+":7882" && a.Addr().String() == bobs
		})
		if l := told(40 * time.Second); l.GetAction() != livekit.LeaveRequest_RESUME {
			t.Fatalf("bob was told %v", l)
		}
		c.Net.Drop(nil)
		bob.Resume()
		if l := told(2 * time.Second); l.GetAction() != livekit.LeaveRequest_RECONNECT || l.GetReason() != livekit.DisconnectReason_STATE_MISMATCH {
			t.Fatalf("bob was told %v", l)
		}
		again := c.Join("paris", "standup", "bob")
		again.WaitPackets(sound.Info.Sid, 10)
	})
}
