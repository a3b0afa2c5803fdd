package client

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/pion/sdp/v3"
	"github.com/pion/webrtc/v4"

	"maille/proto/livekit"
	"maille/relay/codec"
)

const (
	// resumeTimeout is the shortest time that any of the modelled SDKs allows for its transport to reconnect.
	resumeTimeout = 10 * time.Second
	// stepInterval is the time that an SDK takes to prepare a message. The node may act on one before the next arrives.
	stepInterval = 20 * time.Millisecond
)

// resume opens a new WebSocket and performs the model's steps.
func (a *App) resume(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, resumeTimeout)
	defer cancel()
	c := a.Client()
	c.Cut()
	time.Sleep(a.model.resumeDelay)
	if err := c.dial(ctx, true); err != nil {
		return err
	}
	first, err := readResponse(ctx, c.ws.Load(), nil)
	if err != nil {
		return fmt.Errorf("client: resume: %w", err)
	}
	if first.GetReconnect() == nil {
		return fmt.Errorf("client: resume refused: %v", first)
	}
	state, wasConnected := a.syncState(), c.receiving()
	node := first.GetReconnect().GetServerInfo().GetNodeId()
	moved := node != a.node
	if a.node = node; moved {
		if c, err = a.replaceClient(); err != nil {
			return err
		}
	}
	a.startReading(c, state.Offer)
	for _, step := range a.model.resumeSteps {
		time.Sleep(stepInterval)
		switch step {
		case sendSyncState:
			err = c.Send(&livekit.SignalRequest{Message: &livekit.SignalRequest_SyncState{SyncState: state}})
		case sendRestartOffer:
			err = c.nego.offer(true)
		case awaitTransport:
			err = c.Wait(ctx, "the transport", func() bool { return wasConnected || c.receiving() })
		}
		if err != nil {
			return err
		}
	}
	if moved {
		return a.restartTracks(ctx, c)
	}
	return nil
}

// syncState omits the data channels, because pion opens them again after replaceClient.
func (a *App) syncState() *livekit.SyncState {
	c := a.Client()
	offer, answer := c.sub.CurrentRemoteDescription(), c.sub.CurrentLocalDescription()
	if a.model.single {
		offer, answer = answer, offer
	}
	state := &livekit.SyncState{
		Subscription: new(livekit.UpdateSubscription),
		Offer:        &livekit.SessionDescription{Type: "offer", Sdp: offer.SDP},
		Answer:       &livekit.SessionDescription{Type: "answer", Sdp: answer.SDP},
	}
	for _, t := range a.tracks {
		state.PublishTracks = append(state.PublishTracks, &livekit.TrackPublishedResponse{Cid: t.tracks[0].ID(), Track: t.Info})
	}
	return state
}

// replaceClient moves the WebSocket and the tracks to new peer connections, because pion cannot repeat the DTLS
// handshake as libwebrtc does. checkContinues verifies that the old ones would have accepted the new node's offers.
func (a *App) replaceClient() (*Client, error) {
	old := a.Client()
	c := newClient(old.opts)
	c.join, c.token = old.Join(), old.Token()
	close(c.joined)
	if err := c.createPeerConnections(); err != nil {
		return nil, errors.Join(err, c.Drop())
	}
	c.ws.Store(old.ws.Swap(nil))
	a.current.Store(c)
	if err := old.Drop(); err != nil {
		return nil, err
	}
	for i, t := range a.tracks {
		p := &Published{c: c, Info: t.Info, tracks: t.tracks}
		p.level.Store(t.level.Load())
		if err := p.addSection(t.tracks[0]); err != nil {
			return nil, err
		}
		// An offer need not list the codec in use first. The answer selects it.
		if err := p.section.SetCodecPreferences(nil); err != nil {
			return nil, err
		}
		a.tracks[i] = p
	}
	return c, nil
}

func (a *App) restartTracks(ctx context.Context, c *Client) error {
	if err := c.Wait(ctx, "the publisher transport", func() bool { return c.pub.ConnectionState() == webrtc.PeerConnectionStateConnected }); err != nil {
		return err
	}
	for _, p := range a.tracks {
		p.readAnswer()
		if p.Info.Type == livekit.TrackType_AUDIO {
			p.start(func(int) { p.audio() })
		} else {
			p.start(func(int) { p.sendCoded(codec.H264, time.Second/republishFPS, republishSize) })
		}
	}
	return nil
}

// checkContinues returns an error unless the next offer keeps the m-lines (RFC 3264 section 8) and the header extension
// IDs (RFC 8285 section 7) of the former one.
func checkContinues(former, next string) error {
	var before, after sdp.SessionDescription
	if err := errors.Join(before.UnmarshalString(former), after.UnmarshalString(next)); err != nil {
		return err
	}
	if n, want := len(after.MediaDescriptions), len(before.MediaDescriptions); n < want {
		return fmt.Errorf("client: the offer has %d m-lines, but an earlier one had %d", n, want)
	}
	name := func(m *sdp.MediaDescription) string {
		mid, _ := m.Attribute("mid")
		return m.MediaName.Media + " " + mid
	}
	for i, m := range before.MediaDescriptions {
		if got := name(after.MediaDescriptions[i]); got != name(m) {
			return fmt.Errorf("client: m-line %q has become %q", name(m), got)
		}
	}
	uris := make(map[string]string)
	for line := range strings.Lines(former + next) {
		if id, uri, _ := strings.Cut(strings.TrimSpace(line), " "); strings.HasPrefix(id, "a=extmap:") {
			if known, ok := uris[id]; ok && known != uri {
				return fmt.Errorf("client: %s has changed from %s to %s", id, known, uri)
			}
			uris[id] = uri
		}
	}
	return nil
}
