package integration

import (
	"net/netip"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/load/client"
	"maille/proto/livekit"
)

// receivedSequences returns the sequence numbers of the messages that a client received from a sender, skipping
// duplicates replayed after a resume.
func receivedSequences(cl *Client, from string) (got []int) {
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

// leaveCounter counts the participant disconnects that a client is notified of.
type leaveCounter struct{ n atomic.Int32 }

func (g *leaveCounter) onSignal(m *livekit.SignalResponse) {
	for _, p := range m.GetUpdate().GetParticipants() {
		if p.State == livekit.ParticipantInfo_DISCONNECTED {
			g.n.Add(1)
		}
	}
}

// syncStateRequest builds the SyncState request in which a resuming client reports the data that it has received.
func syncStateRequest(cl *Client, from *Client, identity string) *livekit.SignalRequest {
	all := receivedSequences(cl, identity)
	state := &livekit.DataChannelReceiveState{PublisherSid: from.Join().Participant.Sid, LastSeq: uint32(len(all))}
	return &livekit.SignalRequest{Message: &livekit.SignalRequest_SyncState{SyncState: &livekit.SyncState{
		DatachannelReceiveStates: []*livekit.DataChannelReceiveState{state},
	}}}
}

// If a client's media is interrupted until ICE fails, the node asks it to resume. The client keeps its session and
// receives the messages that it missed, and the other participants are unaffected.
func TestResumeAfterICEFailure(t *testing.T) {
	inBothModes(t, func(t *testing.T, start starter) {
		c := start(41, 20*time.Millisecond, "paris", "lyon")
		var seen leaveCounter
		ann := c.JoinWith("paris", "standup", "ann", client.Options{OnSignal: seen.onSignal})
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
			ann.SendData(true, numberedPayload(sent, 100))
			sent++
		}
		say()
		node := c.Nodes["lyon"].Host.IP().String()
		c.Net.Drop(func(from, to netip.AddrPort, _ []byte) bool { return to.String() == node+":7882" })
		var leave *livekit.LeaveRequest
		for startedAt := time.Now(); leave == nil && time.Since(startedAt) < time.Minute; time.Sleep(100 * time.Millisecond) {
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
		bob.Send(syncStateRequest(bob, ann, "ann"))
		for range 20 {
			say()
			time.Sleep(50 * time.Millisecond)
		}
		bob.Wait("what ann said", func() bool { return slices.Equal(receivedSequences(bob, "ann"), upTo(sent)) })
		if n := seen.n.Load(); n > 0 {
			t.Errorf("ann was told %d times that somebody left", n)
		}
		if sid := ann.Participants()["bob"].GetSid(); sid != bob.Join().Participant.Sid {
			t.Errorf("ann knows bob as %s, he is %s", sid, bob.Join().Participant.Sid)
		}
	})
}

// A client that resumes repeatedly loses no messages in either direction. bench/robustness covers clients with one
// peer connection.
func TestRepeatedResumesLoseNoData(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 42, 20*time.Millisecond, "paris", "lyon")
		ann := c.Join("paris", "standup", "ann")
		bob := c.Join("lyon", "standup", "bob")
		clients := []*Client{ann, bob}
		for _, cl := range clients {
			cl.OpenData()
		}
		const rounds, each = 6, 400
		for range rounds {
			bob.Resume()
			bob.Send(syncStateRequest(bob, ann, "ann"))
			for i := range each {
				for _, cl := range clients {
					cl.SendData(true, numberedPayload(i, 100))
				}
				time.Sleep(5 * time.Millisecond)
			}
		}
		for i, of := range []string{"bob", "ann"} {
			cl := clients[i]
			cl.Wait("all that was said", func() bool { return slices.Equal(receivedSequences(cl, of), upTo(rounds*each)) })
		}
	})
}

// If a client closes one of its peer connections but keeps the WebSocket open, the node immediately asks it to
// reconnect.
func TestClosedPeerConnectionForcesReconnect(t *testing.T) {
	inBothModes(t, func(t *testing.T, start starter) {
		c := start(43, 20*time.Millisecond, "paris", "lyon")
		ann := c.Join("paris", "standup", "ann")
		bob := c.Join("lyon", "standup", "bob")
		bob.OpenData()
		check(t, bob.Publisher().Close())
		startedAt := time.Now()
		bob.Ends("STATE_MISMATCH RECONNECT")
		if took := time.Since(startedAt); took > 2*time.Second {
			t.Errorf("bob was told after %v", took)
		}
		ann.Wait("bob to leave", func() bool { return ann.Participants()["bob"] == nil })
	})
}

// A client that has used up its ICE restarts can continue as long as its media works. If the media fails, the node asks
// it to resume, and then to reconnect because no restarts are left.
func TestICERestartLimitForcesReconnect(t *testing.T) {
	inBothModes(t, func(t *testing.T, start starter) {
		c := start(44, 20*time.Millisecond, "paris")
		ann := c.Join("paris", "standup", "ann")
		audio := ann.PublishAudio(20)
		asked := make(chan *livekit.LeaveRequest, 16)
		bob := c.JoinWith("paris", "standup", "bob", client.Options{OnSignal: func(m *livekit.SignalResponse) {
			if l := m.GetLeave(); l != nil {
				asked <- l
			}
		}})
		bob.WaitPackets(audio.Info.Sid, 10)
		nextLeave := func(timeout time.Duration) *livekit.LeaveRequest {
			select {
			case l := <-asked:
				return l
			case <-time.After(timeout):
				return nil
			}
		}
		const maxRestarts = 8 // the ICE restart limit in package rtc
		for range maxRestarts {
			bob.Resume()
			if l := nextLeave(2 * time.Second); l != nil {
				t.Fatalf("bob was told %v", l)
			}
		}
		node := c.Nodes["paris"].Host.IP().String()
		const bobIP = "10.1.0.3" // address of the second client
		c.Net.Drop(func(a, b netip.AddrPort, _ []byte) bool {
			return b.String() == node+":7882" && a.Addr().String() == bobIP
		})
		if l := nextLeave(40 * time.Second); l.GetAction() != livekit.LeaveRequest_RESUME {
			t.Fatalf("bob was told %v", l)
		}
		c.Net.Drop(nil)
		bob.Resume()
		if l := nextLeave(2 * time.Second); l.GetAction() != livekit.LeaveRequest_RECONNECT || l.GetReason() != livekit.DisconnectReason_STATE_MISMATCH {
			t.Fatalf("bob was told %v", l)
		}
		again := c.Join("paris", "standup", "bob")
		again.WaitPackets(audio.Info.Sid, 10)
	})
}
