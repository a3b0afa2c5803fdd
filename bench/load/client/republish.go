package client

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/pion/webrtc/v4"

	"maille/proto/livekit"
)

// When a session migrates to another node, a browser keeps its peer connections and only repeats the DTLS handshake.
// pion cannot do that, so a second Client with new peer connections resumes the session. The test then closes the first
// Client with Drop.

func (c *Client) sdk() livekit.ClientInfo_SDK {
	if c.opts.SDK == livekit.ClientInfo_UNKNOWN {
		return livekit.ClientInfo_GO
	}
	return c.opts.SDK
}

// version returns the SDK version that the client reports. LiveKit's server sends no ReconnectResponse to livekit-client
// before 1.6.3, and without one this client would not complete a resume.
func (c *Client) version() string {
	if c.sdk() == livekit.ClientInfo_JS {
		return "2.0.0"
	}
	return "0.0.1"
}

// sid returns the participant sid of the session to resume.
func (c *Client) sid() string {
	if c.opts.After != nil {
		return c.opts.After.Join().Participant.Sid
	}
	return c.Join().Participant.Sid
}

// Token returns the newest token that the server sent.
func (c *Client) Token() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.token
}

// resumeSession sends the earlier client's state in a SyncState, followed by an offer.
func (c *Client) resumeSession() error {
	after := c.opts.After
	state := &livekit.SyncState{
		Subscription: &livekit.UpdateSubscription{}, DatachannelReceiveStates: c.reliable.receiveStates(),
	}
	after.mu.Lock()
	for cid, info := range after.announced {
		if slices.IndexFunc(info.Codecs, func(c *livekit.SimulcastCodecInfo) bool { return c.Cid == cid }) > 0 {
			continue // SDKs do not list a backup codec
		}
		state.PublishTracks = append(state.PublishTracks, &livekit.TrackPublishedResponse{Cid: cid, Track: info})
	}
	for _, info := range after.tracks.published {
		state.PublishDataTracks = append(state.PublishDataTracks, &livekit.PublishDataTrackResponse{Info: info})
	}
	join, announced, dataTracks := after.join, maps.Clone(after.announced), maps.Clone(after.tracks.published)
	after.mu.Unlock()
	c.mu.Lock()
	c.join, c.announced, c.tracks.published = join, announced, dataTracks // needed for the next migration
	c.notify()
	c.mu.Unlock()
	close(c.joined)
	if err := c.Send(&livekit.SignalRequest{Message: &livekit.SignalRequest_SyncState{SyncState: state}}); err != nil {
		return err
	}
	if c.opts.Single {
		return c.nego.offer(false)
	}
	return nil
}

// Frame rate and packet size of video that Republish sends.
const republishFPS, republishSize = 30, 1000

// Republish resumes sending a track of the earlier client. Audio is sent without RED.
func (c *Client) Republish(ctx context.Context, old *Published) (*Published, error) {
	p := &Published{c: c, Info: old.Info, tracks: old.tracks, temporalLayers: max(old.temporalLayers, 1)}
	if old.wrap != nil {
		plain, err := webrtc.NewTrackLocalStaticRTP(webrtc.RTPCodecCapability{MimeType: webrtc.MimeTypeOpus}, old.tracks[0].ID(), "camera")
		if err != nil {
			return nil, err
		}
		p.tracks = []*webrtc.TrackLocalStaticRTP{plain}
	}
	p.level.Store(old.level.Load())
	if err := p.attach(ctx, p.tracks[0]); err != nil {
		return nil, err
	}
	p.start(func(i int) {
		if p.Info.Type == livekit.TrackType_AUDIO {
			p.audio()
			return
		}
		p.video(i, time.Second/republishFPS, republishSize)
	})
	return p, nil
}

// Continue republishes tracks that the earlier client published with PublishEncodings. The caller sends their packets
// as new RTP streams.
func (c *Client) Continue(ctx context.Context, earlier []*Published) ([]*Published, error) {
	out := make([]*Published, len(earlier))
	for i, old := range earlier {
		out[i] = &Published{c: c, Info: old.Info, tracks: old.tracks}
		if err := out[i].addSection(old.tracks[0]); err != nil {
			return nil, err
		}
	}
	if err := c.negotiate(ctx); err != nil {
		return nil, err
	}
	for _, p := range out {
		p.readAnswer()
		for i := range p.tracks {
			c.wg.Go(func() { p.feedback(i) })
		}
	}
	return out, nil
}
