package client

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/coder/websocket"
	"github.com/pion/webrtc/v4"

	"maille/proto/livekit"
)

// readBuffers is shared by all clients, because an answer in a large meeting is hundreds of kB.
var readBuffers = sync.Pool{New: func() any { return new(bytes.Buffer) }}

func readResponse(ctx context.Context, ws *websocket.Conn, roster *Roster) (*livekit.SignalResponse, error) {
	_, r, err := ws.Reader(ctx)
	if err != nil {
		return nil, err
	}
	b := readBuffers.Get().(*bytes.Buffer)
	defer readBuffers.Put(b)
	b.Reset()
	if _, err := b.ReadFrom(r); err != nil {
		return nil, err
	}
	return roster.decode(b.Bytes())
}

func (c *Client) handle(m *livekit.SignalResponse) error {
	c.onDataSignal(m)
	switch m := m.Message.(type) {
	case *livekit.SignalResponse_Join:
		if c.opts.Forget {
			m.Join.OtherParticipants = nil
		}
		c.mu.Lock()
		c.join = m.Join
		for _, p := range m.Join.OtherParticipants {
			c.participants[p.Identity] = p
		}
		c.notify()
		c.mu.Unlock()
		close(c.joined)
		if c.opts.Relay {
			if err := c.relay(m.Join.IceServers); err != nil {
				return err
			}
		}
		if c.opts.Single {
			return c.nego.firstOffer()
		}
		if !m.Join.SubscriberPrimary { // the server makes no offer until it has a track to send
			c.readyOnce.Do(func() { close(c.ready) })
		}
	case *livekit.SignalResponse_RefreshToken:
		c.mu.Lock()
		c.token = m.RefreshToken
		c.mu.Unlock()
	case *livekit.SignalResponse_Reconnect:
		c.reliable.acknowledge(m.Reconnect.LastMessageSeq)
		select {
		case <-c.joined: // this client is resuming its own session
		default:
			if c.opts.After != nil {
				return c.resumeSession()
			}
		}
		if c.opts.Single || c.pub.LocalDescription() != nil {
			return c.nego.offer(true)
		}
	case *livekit.SignalResponse_MediaSectionsRequirement:
		r := m.MediaSectionsRequirement
		return c.nego.offerSections(int(r.NumAudios), int(r.NumVideos))
	case *livekit.SignalResponse_Offer:
		return c.answer(m.Offer)
	case *livekit.SignalResponse_Answer:
		return c.nego.answered(m.Answer)
	case *livekit.SignalResponse_Trickle:
		return c.trickle(m.Trickle)
	case *livekit.SignalResponse_Update:
		if c.opts.Forget {
			return nil
		}
		c.mu.Lock()
		for _, p := range m.Update.Participants {
			if p.Identity == c.join.GetParticipant().GetIdentity() {
				continue
			}
			if p.State == livekit.ParticipantInfo_DISCONNECTED {
				delete(c.participants, p.Identity)
			} else if old := c.participants[p.Identity]; old == nil || old.Sid != p.Sid || old.Version <= p.Version {
				c.participants[p.Identity] = p
			}
		}
		c.notify()
		c.mu.Unlock()
	case *livekit.SignalResponse_TrackPublished:
		c.mu.Lock()
		ch := c.published[m.TrackPublished.Cid]
		c.announced[m.TrackPublished.Cid] = m.TrackPublished.Track
		c.mu.Unlock()
		if ch != nil {
			ch <- m.TrackPublished.Track
		}
	case *livekit.SignalResponse_SpeakersChanged:
		c.mu.Lock()
		for _, s := range m.SpeakersChanged.Speakers {
			c.speakers[s.Sid] = s
		}
		c.notify()
		c.mu.Unlock()
	case *livekit.SignalResponse_SubscribedQualityUpdate:
		c.mu.Lock()
		c.quality[m.SubscribedQualityUpdate.TrackSid] = m.SubscribedQualityUpdate
		c.notify()
		c.mu.Unlock()
	case *livekit.SignalResponse_Leave:
		c.mu.Lock()
		c.leave = m.Leave
		c.mu.Unlock()
		return fmt.Errorf("leave: %s", m.Leave.Reason)
	}
	return nil
}

// relay restricts the peer connections to TURN relay candidates.
func (c *Client) relay(servers []*livekit.ICEServer) error {
	o := webrtc.Configuration{ICETransportPolicy: webrtc.ICETransportPolicyRelay}
	for _, s := range servers {
		o.ICEServers = append(o.ICEServers, webrtc.ICEServer{URLs: s.Urls, Username: s.Username, Credential: s.Credential})
	}
	return errors.Join(c.pub.SetConfiguration(o), c.sub.SetConfiguration(o))
}

// answer answers an offer from the server.
func (c *Client) answer(o *livekit.SessionDescription) (err error) {
	var sdp string
	if c.answers != nil {
		sdp, err = c.answers.answer(o.Sdp, c.applyOffer)
	} else {
		sdp, err = c.applyOffer(o.Sdp)
	}
	if err != nil {
		return err
	}
	return c.Send(&livekit.SignalRequest{Message: &livekit.SignalRequest_Answer{
		Answer: &livekit.SessionDescription{Type: "answer", Sdp: sdp, Id: o.Id},
	}})
}

// keepReceivers marks the inactive m-lines of an offer as recvonly, which pion also answers with inactive. pion stops an
// m-line's receiver on every offer that marks it inactive, but replaces the receiver only the first time. It would
// therefore drop the track that a server later sends in that m-line.
func (c *Client) keepReceivers(offer string) string {
	const inactive, recvonly = "\na=inactive\r", "\na=recvonly\r"
	if !strings.Contains(offer, inactive) {
		return offer
	}
	known := make(map[string]bool)
	for _, t := range c.sub.GetTransceivers() {
		known[t.Mid()] = true
	}
	session, sections := splitSDP(offer)
	for i, s := range sections {
		if known[midOf(s)] { // for a new recvonly m-line, pion would create a transceiver that never receives
			sections[i] = strings.Replace(s, inactive, recvonly, 1)
		}
	}
	return session + strings.Join(sections, "")
}

func (c *Client) applyOffer(offer string) (answer string, _ error) {
	if c.sdk() != livekit.ClientInfo_GO { // the Go SDK has pion's flaw, and tests rely on it to check the node's workaround
		offer = c.keepReceivers(offer)
	}
	if err := c.sub.SetRemoteDescription(webrtc.SessionDescription{Type: webrtc.SDPTypeOffer, SDP: offer}); err != nil {
		return "", fmt.Errorf("subscriber offer: %w", err)
	}
	if err := c.flush(c.sub, &c.earlySub); err != nil {
		return "", err
	}
	a, err := c.sub.CreateAnswer(nil)
	if err != nil {
		return "", fmt.Errorf("subscriber answer: %w", err)
	}
	if err := c.sub.SetLocalDescription(a); err != nil {
		return "", fmt.Errorf("subscriber answer: %w", err)
	}
	c.nominate(c.sub)
	return a.SDP, nil
}

func (c *Client) trickle(t *livekit.TrickleRequest) error {
	var init webrtc.ICECandidateInit
	if err := json.Unmarshal([]byte(t.CandidateInit), &init); err != nil {
		return fmt.Errorf("candidate: %w", err)
	}
	if init.Candidate == "" {
		return nil
	}
	pc, early := c.pub, &c.earlyPub
	if t.Target == livekit.SignalTarget_SUBSCRIBER {
		pc, early = c.sub, &c.earlySub
	}
	if pc.RemoteDescription() == nil {
		*early = append(*early, init)
		return nil
	}
	return pc.AddICECandidate(init)
}

func (c *Client) flush(pc *webrtc.PeerConnection, early *[]webrtc.ICECandidateInit) error {
	for _, init := range *early {
		if err := pc.AddICECandidate(init); err != nil {
			return err
		}
	}
	*early = nil
	return nil
}

// Join returns the JoinResponse.
func (c *Client) Join() *livekit.JoinResponse {
	<-c.joined
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.join
}

// Participants returns the other participants that the client knows, by identity.
func (c *Client) Participants() map[string]*livekit.ParticipantInfo {
	c.mu.Lock()
	defer c.mu.Unlock()
	return maps.Clone(c.participants)
}

// Speaking reports whether the participant with the given sid is an active speaker.
func (c *Client) Speaking(sid string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.speakers[sid].GetActive()
}

// Quality returns the last SubscribedQualityUpdate for a published track.
func (c *Client) Quality(trackSid string) *livekit.SubscribedQualityUpdate {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.quality[trackSid]
}

// Data returns the data packets that have arrived.
func (c *Client) Data() []*livekit.DataPacket {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.data)
}

// Subscribe subscribes to tracks or unsubscribes from them.
func (c *Client) Subscribe(yes bool, sids ...string) error {
	return c.Send(&livekit.SignalRequest{Message: &livekit.SignalRequest_Subscription{
		Subscription: &livekit.UpdateSubscription{TrackSids: sids, Subscribe: yes},
	}})
}

// Mute signals that a published track is muted or unmuted. The client keeps sending its media.
func (c *Client) Mute(sid string, muted bool) error {
	return c.Send(&livekit.SignalRequest{Message: &livekit.SignalRequest_Mute{
		Mute: &livekit.MuteTrackRequest{Sid: sid, Muted: muted},
	}})
}

// Forget deletes the statistics of a received track. They restart if the track is received again.
func (c *Client) Forget(sid string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.received, sid)
}
