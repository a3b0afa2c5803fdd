package client

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/coder/websocket"
	"github.com/pion/transport/v5"
	"github.com/pion/webrtc/v4"
	"google.golang.org/protobuf/proto"

	"maille/proto/livekit"
)

// Options configures where and how a client joins.
type Options struct {
	URL   string // ws://host:port, with an optional query (region=...)
	Token string
	// Dial opens the signalling connection. nil uses the host's network.
	Dial func(ctx context.Context, network, addr string) (net.Conn, error)
	// Net is the network for media. nil uses the host's network.
	Net transport.Net
	// TCP sends media over ICE-TCP only, on the host's network.
	TCP bool
	// Relay sends media only through the TURN servers in the join response. With Single it requires LateOffer, because
	// pion gathers candidates when it applies the first offer.
	Relay bool
	// NoAutoSubscribe makes the client subscribe only to the tracks given to Subscribe.
	NoAutoSubscribe bool
	// AdaptiveStream announces that the client reports the size of each video, which then starts at its lowest layer.
	AdaptiveStream bool
	// Trailers adds LiveKit's packet trailers to the VP8 frames that the client sends, and advertises support for
	// receiving them.
	Trailers bool
	// AllowPause lets the server pause video for lack of bandwidth (LiveKit's subscriber_allow_pause).
	AllowPause bool
	// Codecs lists the codecs other than Opus, such as "video/VP8", in order of preference. nil means all of pion's
	// default codecs.
	Codecs []string
	// Single joins with one peer connection for both directions (/rtc/v1), as browsers do by default. LateOffer sends
	// the first offer after the join request instead of inside it, as Firefox does.
	Single, LateOffer bool
	// NegotiatedChannels reports protocol 18 and creates the data channels with fixed stream IDs. It requires Single.
	NegotiatedChannels bool
	// DependencyDescriptor negotiates AV1's dependency descriptor header extension.
	DependencyDescriptor bool
	// Chromium makes the signalling traffic as large as Chromium's: offers contain Chromium's m-lines, and the
	// WebSocket offers compression. It requires Single. pion does not see the receiving m-lines, so the caller must
	// read media from the socket.
	Chromium bool
	// RawMedia also hides the receiving m-lines from pion, but with these capabilities, and for either kind of connection.
	RawMedia *Capabilities
	// Roster, if set, decodes the participants in signalling messages.
	Roster *Roster
	// After is an earlier client whose session this client resumes, on any node. Use Republish to continue its tracks.
	After *Client
	// Reliable continues a session's reliable data across clients, and discards repeated packets as SDKs do. Without
	// it, a client only continues the numbering of After, and reports all that arrives.
	Reliable *ReliableData
	// SDK is the SDK that the client reports; Go if unset.
	SDK livekit.ClientInfo_SDK
	// BuiltInPage makes the client report that it is the built-in page. It excludes Single.
	BuiltInPage bool
	// Browser is the browser that the client reports, in lower case.
	Browser string
	// NoTransportCC disables transport-wide congestion control. The caller sends REMB instead.
	NoTransportCC bool
	// API is a pion API to use instead of one built from Net, Codecs and NoTransportCC.
	API *webrtc.API
	// NewPeerConnection, if set, replaces API. With Single, it is called only for the publisher.
	NewPeerConnection func(livekit.SignalTarget) (*webrtc.PeerConnection, error)
	// Eager nominates a candidate pair as soon as the server responds on it, as browsers do. By default, pion waits up
	// to 200 ms.
	Eager bool
	// DTLSClient makes this side initiate the DTLS handshake on every connection. Some servers would otherwise initiate
	// it.
	DTLSClient bool
	// Forget makes the client discard participant updates and data packets, for long tests with hundreds of clients.
	Forget bool
	// OnSignal is called with every signalling message from the server, on the goroutine that reads them.
	OnSignal func(*livekit.SignalResponse)
	// OnData is called with every data packet, on the goroutine of its data channel.
	OnData func(*livekit.DataPacket)

	// StartApp sets the following fields.
	protocol    int  // the protocol version reported to /rtc, if not the default
	fastPublish bool // a track's offer does not wait for the response to its AddTrack request
}

// maxMessageSize is the size limit for a signalling message from the server, in bytes.
const maxMessageSize = 4 << 20

// Client is a participant in a room. Call Close to leave.
type Client struct {
	opts     Options
	reliable *ReliableData
	ws       atomic.Pointer[websocket.Conn]
	ctx      context.Context
	cancel   context.CancelFunc
	wg       sync.WaitGroup
	// reading tracks the goroutine that reads the WebSocket. cut is set while the client closes the WebSocket
	// deliberately.
	reading sync.WaitGroup
	cut     atomic.Bool

	answers   *textAnswers // owned by the goroutine that reads the WebSocket
	pub, sub  *webrtc.PeerConnection
	joined    chan struct{} // closed on JoinResponse
	ready     chan struct{} // closed when the peer connection that receives media is connected
	readyOnce sync.Once
	leftOnce  sync.Once
	left      chan struct{} // closed on LeaveRequest or when the socket breaks
	// Closed when the server has closed the data channels of a peer connection.
	pubClosed, subClosed chan struct{}

	mu           sync.Mutex // guards the fields below
	join         *livekit.JoinResponse
	leave        *livekit.LeaveRequest
	participants map[string]*livekit.ParticipantInfo // by identity
	speakers     map[string]*livekit.SpeakerInfo
	published    map[string]chan *livekit.TrackInfo // by cid
	received     map[string]*Received               // by track sid
	data         []*livekit.DataPacket
	tracks       dataTracks
	channels     map[string]*webrtc.DataChannel
	nego         negotiation
	earlyPub     []webrtc.ICECandidateInit
	earlySub     []webrtc.ICECandidateInit
	quality      map[string]*livekit.SubscribedQualityUpdate
	announced    map[string]*livekit.TrackInfo // by cid
	token        string                        // newest token
	mids         map[string]string             // mid_to_track_id of the newest answer
	changed      chan struct{}                 // closed and replaced on every change
	err          error
}

func newClient(o Options) *Client {
	c := &Client{
		opts: o, joined: make(chan struct{}), ready: make(chan struct{}), left: make(chan struct{}),
		pubClosed: make(chan struct{}), subClosed: make(chan struct{}),
		participants: make(map[string]*livekit.ParticipantInfo), speakers: make(map[string]*livekit.SpeakerInfo),
		published: make(map[string]chan *livekit.TrackInfo), received: make(map[string]*Received),
		channels: make(map[string]*webrtc.DataChannel), quality: make(map[string]*livekit.SubscribedQualityUpdate),
		announced: make(map[string]*livekit.TrackInfo), reliable: cmp.Or(o.Reliable, new(ReliableData)),
		changed: make(chan struct{}), nego: negotiation{sem: make(chan struct{}, 1)},
	}
	c.nego.client = c
	if o.Reliable == nil && o.After != nil {
		c.reliable = o.After.reliable // the node discards numbers that it has seen
	}
	switch raw := o.RawMedia; {
	case o.Chromium:
		c.nego.chromium = &chromiumOffers{audio: chromiumAudio, videoReceive: chromiumVideoReceive, videoSend: chromiumVideoSend}
	case raw != nil && o.Single:
		c.nego.chromium = &chromiumOffers{audio: raw.restrict(chromiumAudio), videoReceive: raw.restrict(chromiumVideoReceive), videoSend: raw.restrict(chromiumVideoSend)}
	case raw != nil:
		c.answers = &textAnswers{Capabilities: raw}
	}
	c.ctx, c.cancel = context.WithCancel(context.Background())
	return c
}

// Connect joins the room and returns when the client can receive media.
func Connect(ctx context.Context, o Options) (*Client, error) {
	c := newClient(o)
	err := c.createPeerConnections()
	if err == nil {
		err = c.dial(ctx, o.After != nil)
	}
	if err != nil {
		return nil, errors.Join(err, c.Drop())
	}
	c.startReading()
	select {
	case <-c.ready:
		return c, nil
	case <-c.left:
		err := c.Err()
		c.Close()
		return nil, fmt.Errorf("client: not admitted: %w", err)
	case <-ctx.Done():
		c.Close()
		return nil, fmt.Errorf("client: join: %w", ctx.Err())
	}
}

func (c *Client) dial(ctx context.Context, resume bool) error {
	u, err := url.Parse(c.opts.URL)
	if err != nil {
		return err
	}
	q := u.Query()
	if c.opts.Single {
		u.Path += "/rtc/v1"
		err = c.joinRequest(q, resume)
	} else {
		u.Path += "/rtc"
		c.joinQuery(q, resume)
	}
	if err != nil {
		return err
	}
	u.RawQuery = q.Encode()
	token := c.opts.Token
	if resume {
		token = cmp.Or(c.Token(), token) // use the refreshed token, as SDKs do
	}
	tr := &http.Transport{DialContext: c.opts.Dial, DisableKeepAlives: true}
	defer tr.CloseIdleConnections()
	compression := websocket.CompressionDisabled
	if c.opts.Chromium {
		compression = websocket.CompressionContextTakeover
	}
	ws, res, err := websocket.Dial(ctx, u.String(), &websocket.DialOptions{
		CompressionMode: compression,
		HTTPClient:      &http.Client{Transport: tr},
		HTTPHeader:      http.Header{"Authorization": {"Bearer " + token}},
	})
	if err != nil {
		if res != nil {
			return fmt.Errorf("client: HTTP %d: %w", res.StatusCode, err)
		}
		return fmt.Errorf("client: dial: %w", err)
	}
	ws.SetReadLimit(maxMessageSize)
	c.ws.Store(ws)
	return nil
}

// joinQuery sets the query parameters for /rtc.
func (c *Client) joinQuery(q url.Values, resume bool) {
	q.Set("protocol", strconv.Itoa(cmp.Or(c.opts.protocol, 17)))
	q.Set("sdk", strings.ToLower(c.sdk().String()))
	q.Set("version", c.version())
	if c.opts.BuiltInPage {
		q.Set("other_sdks", "maille-page")
		q.Set("version", "1.1.0")
		q.Set("page_messages", "1")
	}
	q.Set("auto_subscribe", "1")
	if c.opts.NoAutoSubscribe {
		q.Set("auto_subscribe", "0")
	}
	if c.opts.AdaptiveStream {
		q.Set("adaptive_stream", "1")
	}
	if c.opts.Trailers {
		q.Set("capabilities", livekit.ClientInfo_CAP_PACKET_TRAILER.String())
	}
	if c.opts.AllowPause {
		q.Set("subscriber_allow_pause", "1")
	}
	if resume {
		q.Set("reconnect", "1")
		q.Set("sid", c.sid())
	}
}

func (c *Client) createPeerConnections() error {
	api, err := c.opts.API, error(nil)
	create := c.opts.NewPeerConnection
	if api == nil && create == nil {
		if api, err = newAPI(c.opts); err != nil {
			return err
		}
	}
	if create == nil {
		create = func(livekit.SignalTarget) (*webrtc.PeerConnection, error) {
			return api.NewPeerConnection(webrtc.Configuration{})
		}
	}
	targets := map[livekit.SignalTarget]**webrtc.PeerConnection{livekit.SignalTarget_PUBLISHER: &c.pub}
	if !c.opts.Single {
		targets[livekit.SignalTarget_SUBSCRIBER] = &c.sub
	}
	for target, pc := range targets {
		if *pc, err = create(target); err != nil {
			return err
		}
		(*pc).OnICECandidate(func(cand *webrtc.ICECandidate) {
			if cand == nil {
				return
			}
			init, _ := json.Marshal(cand.ToJSON())
			_ = c.Send(&livekit.SignalRequest{Message: &livekit.SignalRequest_Trickle{
				Trickle: &livekit.TrickleRequest{CandidateInit: string(init), Target: target},
			}})
		})
	}
	if c.opts.Single {
		c.sub, c.subClosed = c.pub, c.pubClosed
	}
	for pc, closed := range map[*webrtc.PeerConnection]chan struct{}{c.pub: c.pubClosed, c.sub: c.subClosed} {
		var once sync.Once
		pc.SCTP().OnClose(func(error) { once.Do(func() { close(closed) }) })
	}
	c.sub.OnConnectionStateChange(func(s webrtc.PeerConnectionState) {
		if s == webrtc.PeerConnectionStateConnected {
			c.readyOnce.Do(func() { close(c.ready) })
		}
	})
	c.sub.OnTrack(c.onTrack)
	c.sub.OnDataChannel(c.listen)
	for label, reliable := range map[string]bool{"_reliable": true, "_lossy": false, "_data_track": false} {
		init := &webrtc.DataChannelInit{Ordered: &reliable}
		if !reliable {
			var none uint16
			init.MaxRetransmits = &none
		}
		if c.opts.NegotiatedChannels {
			id := uint16(livekit.NegotiatedDataChannelID_value["NDCI"+strings.ToUpper(label)])
			init.Negotiated, init.ID = &c.opts.NegotiatedChannels, &id
		}
		if c.channels[label], err = c.pub.CreateDataChannel(label, init); err != nil {
			return err
		}
		c.listen(c.channels[label])
	}
	if c.opts.Single {
		return c.addSections(firstSections, firstSections)
	}
	return nil
}

// writeBuffers saves an allocation for each description, which takes hundreds of kilobytes in a large meeting.
var writeBuffers = sync.Pool{New: func() any { return new([]byte) }}

// Send sends a signalling request.
func (c *Client) Send(m *livekit.SignalRequest) (err error) {
	b := writeBuffers.Get().(*[]byte)
	defer writeBuffers.Put(b)
	if *b, err = (proto.MarshalOptions{}).MarshalAppend((*b)[:0], m); err != nil {
		return err
	}
	return c.ws.Load().Write(context.Background(), websocket.MessageBinary, *b)
}

func (c *Client) startReading() {
	ws := c.ws.Load()
	c.reading.Add(1)
	c.wg.Go(func() {
		defer c.reading.Done()
		// This replaces a context in each read and write, for which the library would register a callback every time.
		defer context.AfterFunc(c.ctx, func() { _ = ws.CloseNow() })()
		c.read(ws)
	})
}

func (c *Client) read(ws *websocket.Conn) {
	for {
		m, err := readResponse(context.Background(), ws, c.opts.Roster)
		if err != nil && c.cut.Load() {
			return
		}
		if err != nil {
			c.end(err)
			return
		}
		if c.opts.OnSignal != nil {
			c.opts.OnSignal(m)
		}
		if err := c.handle(m); err != nil {
			c.end(err)
			return
		}
	}
}

func (c *Client) end(err error) {
	c.mu.Lock()
	if c.err == nil {
		c.err = err
	}
	c.notify()
	c.mu.Unlock()
	c.leftOnce.Do(func() { close(c.left) })
}

// notify wakes the goroutines in Wait. mu must be held.
func (c *Client) notify() {
	close(c.changed)
	c.changed = make(chan struct{})
}

// Wait blocks until ok returns true, checking on every change.
func (c *Client) Wait(ctx context.Context, what string, ok func() bool) error {
	for {
		c.mu.Lock()
		changed := c.changed
		c.mu.Unlock()
		if ok() {
			return nil
		}
		select {
		case <-changed:
		case <-time.After(20 * time.Millisecond): // poll, because receiving media does not call notify
		case <-ctx.Done():
			return fmt.Errorf("client: waiting for %s: %w", what, ctx.Err())
		}
	}
}

// Err returns why the session ended.
func (c *Client) Err() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.leave != nil {
		return fmt.Errorf("leave: %s %s", c.leave.Reason, c.leave.Action)
	}
	return c.err
}

// Resumable reports whether the session can be continued with Resume. That is the case if the server has sent no
// LeaveRequest, or one that asks the client to resume.
func (c *Client) Resumable() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.leave == nil || c.leave.Action == livekit.LeaveRequest_RESUME
}

// SentAway reports whether the server asked the client to continue the session on another node.
func (c *Client) SentAway() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.leave != nil && c.leave.Action == livekit.LeaveRequest_RESUME && c.leave.Reason == livekit.DisconnectReason_MIGRATION
}

// Publisher and Subscriber return the peer connections, for tests that manipulate them directly.
func (c *Client) Publisher() *webrtc.PeerConnection  { return c.pub }
func (c *Client) Subscriber() *webrtc.PeerConnection { return c.sub }

// Left returns a channel that is closed when the server has ended the session.
func (c *Client) Left() <-chan struct{} { return c.left }

// leaveTimeout is how long Close waits for the server to end the session.
const leaveTimeout = 2 * time.Second

// Close leaves the room and waits for all goroutines. It lets the server close first. If both sides close a connection
// at the same time, pion may wait for a timer while holding a mutex, which stops the clock of a synctest bubble.
func (c *Client) Close() error {
	if c.ws.Load() != nil && c.Send(&livekit.SignalRequest{Message: &livekit.SignalRequest_Leave{Leave: &livekit.LeaveRequest{}}}) == nil {
		late := time.NewTimer(leaveTimeout)
		defer late.Stop()
		ends := []chan struct{}{c.left}
		for pc, closed := range map[*webrtc.PeerConnection]chan struct{}{c.pub: c.pubClosed, c.sub: c.subClosed} {
			if pc != nil && pc.SCTP().State() == webrtc.SCTPTransportStateConnected {
				ends = append(ends, closed)
			}
		}
		for _, end := range ends {
			select {
			case <-end:
			case <-late.C:
				return c.Drop()
			}
		}
	}
	return c.Drop()
}

// settleTime gives pion time to process packets that have just arrived. If one of those packets terminated the
// connection, an immediate Close would wait for a timer while holding a mutex that pion's own goroutines need.
const settleTime = time.Millisecond

// Drop closes the client without notifying the server, like a browser that is killed.
func (c *Client) Drop() error {
	var errs []error
	c.cancel()
	if ws := c.ws.Load(); ws != nil {
		_ = ws.CloseNow()
	}
	time.Sleep(settleTime)
	for _, pc := range []*webrtc.PeerConnection{c.pub, c.sub} {
		if pc != nil {
			errs = append(errs, pc.Close())
		}
	}
	c.wg.Wait()
	return errors.Join(errs...)
}
