package browser

import (
	"errors"
	"strings"
	"time"

	"maille/bench/robustness/history"
	"maille/proto/livekit"
)

// The SDK's timeouts.
const (
	minReconnectWait      = 2 * time.Second // until version 2.26.0
	iceRestartTimeout     = 3 * time.Second // replaces minReconnectWait in 2.26.3
	peerConnectionTimeout = 15 * time.Second
)

// pollInterval is how often the SDK checks its peer connection while it reconnects.
const pollInterval = 50 * time.Millisecond

// retryDelays is the SDK's DefaultReconnectPolicy, in milliseconds.
var retryDelays = []int{0, 300, 1200, 2700, 4800, 7000, 7000, 7000, 7000, 7000}

var (
	errTransport = errors.New("could not establish the peer connection")
	errSevered   = errors.New("socket closed during the reconnect")
)

type engine struct {
	token      string
	node       string
	failures   int  // consecutive failed attempts
	timer      int  // identifies the scheduled attempt; incrementing it cancels that attempt
	attempting bool // an attempt is running
	fullNext   bool // the next attempt starts a new session
}

func (p *Page) connect() {
	p.join(func(err error) {
		if errors.Is(err, errNotAllowed) {
			p.close(history.Refused)
		} else if err != nil {
			p.record(history.Event{Kind: history.Interrupted, Reason: err.Error()})
			p.after(time.Second, p.connect)
		}
	})
}

func (p *Page) join(done func(error)) {
	p.endSession()
	p.peer = newPeer(p)
	since := p.cfg.Now()
	p.openSocket(&livekit.JoinRequest{PublisherOffer: p.peer.createOffer()}, func(m *livekit.SignalResponse, err error) {
		if j := m.GetJoin(); j != nil {
			p.pingInterval, p.pingTimeout = time.Duration(j.PingInterval)*time.Second, time.Duration(j.PingTimeout)*time.Second
			p.self, p.room, p.node = j.Participant, j.Room, nodeName(j.ServerInfo)
			p.updateParticipants(j.OtherParticipants)
			if j.Participant.State != livekit.ParticipantInfo_DISCONNECTED {
				p.record(history.Event{Kind: history.Joined, Since: since})
			}
		}
		done(err)
	})
}

func nodeName(s *livekit.ServerInfo) string { return strings.TrimPrefix(s.GetNodeId(), "ND_") }

func (p *Page) endSession() {
	if p.self != nil {
		p.record(history.Event{Kind: history.Ended})
	}
	if p.peer != nil {
		p.peer.close()
	}
	p.closeSocket()
	p.peer, p.self, p.others = nil, nil, make(map[string]*livekit.ParticipantInfo)
	p.reliable = reliableChannel{received: make(map[string]receiveState)}
}

func (p *Page) handleLeave(l *livekit.LeaveRequest) {
	if l.Action == livekit.LeaveRequest_DISCONNECT {
		p.close(l.Reason.String())
		return
	}
	p.fullNext = p.fullNext || l.Action == livekit.LeaveRequest_RECONNECT
	p.handleDisconnect("leave "+l.Reason.String()+" "+l.Action.String(), 0)
}

// handleDisconnect schedules an attempt to reconnect, with the delay of the given retry.
func (p *Page) handleDisconnect(why string, retry int) {
	if p.failures >= len(retryDelays) {
		p.close("gave up: " + why)
		return
	}
	p.record(history.Event{Kind: history.Interrupted, Reason: why})
	delay := p.cfg.Rand.IntN(500)
	if base := retryDelays[retry]; base > 0 {
		delay = base/2 + p.cfg.Rand.IntN(base)
	}
	p.timer++
	timer := p.timer
	p.after(time.Duration(delay)*time.Millisecond, func() {
		if p.timer == timer && !p.attempting {
			p.attemptReconnect()
		}
	})
}

func (p *Page) attemptReconnect() {
	full := p.fullNext || p.peer.answer == nil
	p.attempting, p.fullNext = true, false
	done := func(err error) {
		p.attempting = false
		switch {
		case errors.Is(err, errNotAllowed):
			p.close(history.Refused)
		case err != nil:
			p.failures++
			p.fullNext = p.fullNext || full || errors.Is(err, errLeave) || errors.Is(err, errTransport)
			p.handleDisconnect(err.Error(), p.failures)
		default:
			p.failures = 0
			p.peer.establish()
			if p.timer++; p.fullNext {
				p.handleDisconnect("full reconnect requested", 0)
			}
		}
	}
	if full {
		p.restart(done)
	} else {
		p.resume(done)
	}
}

func (p *Page) restart(done func(error)) {
	p.sendLeave()
	p.join(func(err error) {
		if err != nil {
			done(err)
			return
		}
		p.flushQueue()
		for _, t := range p.local {
			if t != nil {
				p.publish(t.kind, t.muted)
			}
		}
		p.awaitTransport(done)
	})
}

func (p *Page) resume(done func(error)) {
	p.openSocket(&livekit.JoinRequest{Reconnect: true, ParticipantSid: p.self.Sid}, func(m *livekit.SignalResponse, err error) {
		if err != nil {
			done(err)
			return
		}
		lastSeq := m.GetReconnect().GetLastMessageSeq()
		p.node = nodeName(m.GetReconnect().GetServerInfo())
		p.record(history.Event{Kind: history.Resumed, Seq: lastSeq})
		p.sendSyncState()
		p.peer.restartICE()
		p.awaitTransport(func(err error) {
			if err == nil {
				if p.flushQueue(); lastSeq != 0 {
					p.replay(lastSeq)
				}
			}
			done(err)
		})
	})
}

// awaitTransport is the SDK's waitForPCReconnected, followed by its check of the socket.
func (p *Page) awaitTransport(done func(error)) {
	if !p.cfg.ResendsEarly {
		p.after(minReconnectWait, func() { p.awaitConnection(done) })
		return
	}
	deadline := time.Now().Add(iceRestartTimeout)
	var poll func()
	poll = func() {
		if p.peer.restarted() || time.Now().After(deadline) {
			p.awaitConnection(done)
		} else {
			p.after(pollInterval, poll)
		}
	}
	poll()
}

func (p *Page) awaitConnection(done func(error)) {
	deadline := time.Now().Add(peerConnectionTimeout)
	var poll func()
	poll = func() {
		switch connected := p.peer.connected(); {
		case connected && p.socket == nil:
			done(errSevered)
		case connected:
			done(nil)
		case time.Now().After(deadline):
			done(errTransport)
		default:
			p.after(pollInterval, poll)
		}
	}
	poll()
}

func (p *Page) sendSyncState() {
	s := &livekit.SyncState{
		Offer: p.peer.offer, Answer: p.peer.answer, Subscription: new(livekit.UpdateSubscription),
		DatachannelReceiveStates: p.reliable.receiveStates(),
		DataChannels: []*livekit.DataChannelInfo{
			{Label: "_lossy", Id: uint32(livekit.NegotiatedDataChannelID_NDCI_LOSSY)},
			{Label: "_reliable", Id: uint32(livekit.NegotiatedDataChannelID_NDCI_RELIABLE)},
		},
	}
	for _, t := range p.local {
		if t.sid() != "" {
			s.PublishTracks = append(s.PublishTracks, &livekit.TrackPublishedResponse{Cid: t.cid, Track: t.info})
		}
	}
	p.write(&livekit.SignalRequest{Message: &livekit.SignalRequest_SyncState{SyncState: s}})
}
