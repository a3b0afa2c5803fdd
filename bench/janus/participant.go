package main

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/coder/websocket"
	"google.golang.org/protobuf/proto"

	"maille/proto/livekit"
)

const (
	// layer is the simulcast layer that maille selects for a 3x3 layout. Janus has no dynacast, so the bridge stops the
	// higher one, and both servers receive the same media.
	layer = livekit.VideoQuality_MEDIUM
	// messageLimit holds any SDP, in bytes.
	messageLimit   = 1 << 20
	publisherLimit = 100
)

// participant connects one client to a publisher handle and a subscriber handle.
type participant struct {
	client                *websocket.Conn
	janus                 session
	room                  string
	publisher, subscriber uint64
	offerID               atomic.Uint32

	// The remaining fields are owned by readJanus.
	feeds               map[string]bool
	waiting             []object // streams to subscribe to
	joined, negotiating bool     // of the subscriber handle
}

func serve(w http.ResponseWriter, r *http.Request, url string) (err error) {
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	p := &participant{feeds: make(map[string]bool)}
	if p.room, err = roomOf(r.Header.Get("Authorization")); err != nil {
		return err
	}
	if p.client, err = websocket.Accept(w, r, nil); err != nil {
		return err
	}
	defer p.client.CloseNow()
	if p.janus.ws, _, err = websocket.Dial(ctx, url, &websocket.DialOptions{Subprotocols: []string{"janus-protocol"}}); err != nil {
		return err
	}
	defer p.janus.ws.CloseNow()
	p.client.SetReadLimit(messageLimit)
	p.janus.ws.SetReadLimit(messageLimit)
	if err := p.join(ctx); err != nil {
		return err
	}
	var reading sync.WaitGroup
	reading.Go(func() {
		p.readClient(ctx)
		cancel()
	})
	if err = p.readJanus(ctx); ctx.Err() != nil {
		err = nil // the client has left
	}
	cancel()
	reading.Wait()
	return err
}

func roomOf(token string) (string, error) {
	_, payload, _ := strings.Cut(token, ".")
	payload, _, _ = strings.Cut(payload, ".")
	var claims struct{ Video struct{ Room string } }
	b, err := base64.RawURLEncoding.DecodeString(payload)
	err = errors.Join(err, json.Unmarshal(b, &claims))
	return claims.Video.Room, err
}

func (p *participant) join(ctx context.Context) (err error) {
	if p.janus.id, err = p.janus.call(ctx, 0, object{"janus": "create"}); err != nil {
		return err
	}
	for _, handle := range []*uint64{&p.publisher, &p.subscriber} {
		if *handle, err = p.janus.call(ctx, 0, object{"janus": "attach", "plugin": "janus.plugin.videoroom"}); err != nil {
			return err
		}
	}
	create := object{"request": "create", "room": p.room, "publishers": publisherLimit}
	if _, err := p.janus.call(ctx, p.publisher, object{"janus": "message", "body": create}); err != nil {
		return err
	}
	return errors.Join(
		p.janus.message(ctx, p.publisher, object{"request": "join", "ptype": "publisher", "room": p.room}, nil),
		p.tell(ctx, livekit.Respond(&livekit.JoinResponse{Participant: new(livekit.ParticipantInfo), PingInterval: 5, PingTimeout: 15})))
}

func (p *participant) tell(ctx context.Context, m *livekit.SignalResponse) error {
	b, err := proto.Marshal(m)
	if err != nil {
		return err
	}
	return p.client.Write(ctx, websocket.MessageBinary, b)
}

// readClient returns when the client leaves or a socket fails.
func (p *participant) readClient(ctx context.Context) {
	for {
		var r livekit.SignalRequest
		if _, b, err := p.client.Read(ctx); err != nil || proto.Unmarshal(b, &r) != nil || r.GetLeave() != nil || p.request(ctx, &r) != nil {
			return
		}
	}
}

func (p *participant) request(ctx context.Context, r *livekit.SignalRequest) error {
	switch m := r.Message.(type) {
	case *livekit.SignalRequest_PingReq:
		return p.tell(ctx, livekit.Respond(new(livekit.Pong)))
	case *livekit.SignalRequest_AddTrack:
		cid, codec := m.AddTrack.Cid, &livekit.SubscribedCodec{Codec: "vp8"}
		for q := range layer + 1 {
			codec.Qualities = append(codec.Qualities, &livekit.SubscribedQuality{Quality: q, Enabled: true})
		}
		return errors.Join(
			p.tell(ctx, livekit.Respond(&livekit.SubscribedQualityUpdate{TrackSid: cid, SubscribedCodecs: []*livekit.SubscribedCodec{codec}})),
			p.tell(ctx, livekit.Respond(&livekit.TrackPublishedResponse{Cid: cid, Track: &livekit.TrackInfo{Sid: cid}})))
	case *livekit.SignalRequest_Offer:
		p.offerID.Store(m.Offer.Id)
		return p.janus.message(ctx, p.publisher, object{"request": "configure"}, object{"type": "offer", "sdp": m.Offer.Sdp, "rid_order": "lmh"})
	case *livekit.SignalRequest_Answer:
		return p.janus.message(ctx, p.subscriber, object{"request": "start"}, object{"type": "answer", "sdp": m.Answer.Sdp})
	case *livekit.SignalRequest_Trickle:
		var c struct{ Candidate string }
		handle, err := p.publisher, json.Unmarshal([]byte(m.Trickle.CandidateInit), &c)
		if m.Trickle.Target == livekit.SignalTarget_SUBSCRIBER {
			handle = p.subscriber
		}
		return errors.Join(err, p.janus.send(ctx, handle, object{"janus": "trickle", "candidate": object{"candidate": c.Candidate, "sdpMLineIndex": 0}}))
	}
	return nil
}

func (p *participant) readJanus(ctx context.Context) error {
	for {
		e, err := p.janus.read(ctx)
		switch sdp := (&livekit.SessionDescription{Type: e.Jsep.Type, Sdp: e.Jsep.SDP, Id: p.offerID.Load()}); {
		case err != nil:
		case sdp.Type == "offer":
			err = p.tell(ctx, &livekit.SignalResponse{Message: &livekit.SignalResponse_Offer{Offer: sdp}})
		case sdp.Type == "answer":
			err = p.tell(ctx, &livekit.SignalResponse{Message: &livekit.SignalResponse_Answer{Answer: sdp}})
		default:
			err = p.subscribe(ctx, e)
		}
		if err != nil {
			return err
		}
	}
}

// subscribe subscribes to each publisher once it has added its camera, which comes last.
func (p *participant) subscribe(ctx context.Context, e event) error {
	for _, feed := range e.Plugindata.Data.Publishers {
		if n := len(feed.Streams); p.feeds[feed.ID] || n == 0 || feed.Streams[n-1].Type != "video" {
			continue
		}
		p.feeds[feed.ID] = true
		for _, s := range feed.Streams {
			p.waiting = append(p.waiting, object{"feed": feed.ID, "mid": s.Mid, "substream": int(layer)})
		}
	}
	if p.negotiating = p.negotiating && e.Plugindata.Data.Started == ""; p.negotiating || len(p.waiting) == 0 {
		return nil
	}
	body := object{"request": "subscribe", "streams": p.waiting}
	if !p.joined {
		body["request"], body["ptype"], body["room"] = "join", "subscriber", p.room
	}
	p.waiting, p.joined, p.negotiating = nil, true, true
	return p.janus.message(ctx, p.subscriber, body, nil)
}
