package integration

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/pion/webrtc/v4"

	"maille/bench/load/client"
	"maille/bench/sim"
	"maille/mesh/view"
	"maille/node/auth"
	"maille/placement"
	"maille/proto/livekit"
)

// waitTimeout limits how long a client waits for an expected event.
const waitTimeout = 2 * time.Minute

// Client is a test participant. Its methods fail the test on error. The embedded client provides the same methods with
// a context parameter and an error result.
type Client struct {
	*client.Client
	c *Cluster
}

// try calls f with a timeout and fails the test if f returns an error.
func try[T any](p *Client, f func(context.Context) (T, error)) T {
	p.c.t.Helper()
	ctx, cancel := context.WithTimeout(p.c.t.Context(), waitTimeout)
	defer cancel()
	out, err := f(ctx)
	if err != nil {
		err = fmt.Errorf("%s: %w", p.Join().Participant.Identity, err)
	}
	check(p.c.t, err)
	return out
}

func (p *Client) do(f func(context.Context) error) {
	p.c.t.Helper()
	try(p, func(ctx context.Context) (struct{}, error) { return struct{}{}, f(ctx) })
}

func (p *Client) publish(f func(context.Context) (*client.Published, error)) *client.Published {
	p.c.t.Helper()
	return try(p, f)
}

// PublishAudio publishes an audio track with the given audio level in -dBov.
func (p *Client) PublishAudio(level uint8) *client.Published {
	p.c.t.Helper()
	return p.publish(func(ctx context.Context) (*client.Published, error) { return p.Client.PublishAudio(ctx, level) })
}

// PublishVideo publishes VP8 with up to three simulcast encodings. size is the payload size, in bytes, of the largest
// encoding's packets.
func (p *Client) PublishVideo(encodings, fps, size int) *client.Published {
	p.c.t.Helper()
	return p.publish(func(ctx context.Context) (*client.Published, error) {
		return p.Client.PublishVideo(ctx, encodings, fps, size)
	})
}

// PublishLayered publishes video in any codec as a single RTP stream.
func (p *Client) PublishLayered(mime, backup string, fps, size int, change ...func(*livekit.AddTrackRequest)) *client.Published {
	p.c.t.Helper()
	return p.publish(func(ctx context.Context) (*client.Published, error) {
		return p.Client.PublishLayered(ctx, mime, backup, fps, size, change...)
	})
}

// PublishBackup adds a VP8 backup codec with three encodings to a published track.
func (p *Client) PublishBackup(of *client.Published) *client.Published {
	p.c.t.Helper()
	return p.publish(func(ctx context.Context) (*client.Published, error) { return of.PublishBackup(ctx, 3, 25, 600) })
}

// PublishRED publishes an audio track with RED redundancy.
func (p *Client) PublishRED(level uint8) *client.Published {
	p.c.t.Helper()
	return p.publish(func(ctx context.Context) (*client.Published, error) { return p.Client.PublishRED(ctx, level) })
}

// PublishTrack publishes an arbitrary track. The caller is responsible for sending its packets.
func (p *Client) PublishTrack(t webrtc.TrackLocal, req *livekit.AddTrackRequest) *livekit.TrackInfo {
	p.c.t.Helper()
	return try(p, func(ctx context.Context) (*livekit.TrackInfo, error) { return p.Client.PublishTrack(ctx, t, req) })
}

// Republish continues sending a track that the session's previous client published.
func (p *Client) Republish(old *client.Published) *client.Published {
	p.c.t.Helper()
	return p.publish(func(ctx context.Context) (*client.Published, error) { return p.Client.Republish(ctx, old) })
}

// Wait waits until ok returns true.
func (p *Client) Wait(what string, ok func() bool) {
	p.c.t.Helper()
	p.do(func(ctx context.Context) error { return p.Client.Wait(ctx, what, ok) })
}

// WaitPackets waits until n packets of a track have arrived.
func (p *Client) WaitPackets(sid string, n uint64) {
	p.c.t.Helper()
	p.do(func(ctx context.Context) error { return p.Client.WaitPackets(ctx, sid, n) })
}

// More waits for n more packets of a track.
func (p *Client) More(sid string, n uint64) {
	p.c.t.Helper()
	p.WaitPackets(sid, p.Packets(sid)+n)
}

// Packets returns how many packets of a track have arrived.
func (p *Client) Packets(sid string) uint64 {
	if r := p.Track(sid); r != nil {
		return r.Packets.Load()
	}
	return 0
}

// OpenData connects the data channels.
func (p *Client) OpenData() {
	p.c.t.Helper()
	p.do(p.Client.OpenData)
}

// Resume opens a new signalling connection and restarts ICE.
func (p *Client) Resume() {
	p.c.t.Helper()
	p.do(p.Client.Resume)
}

// SendData sends a user packet to the given identities, or to everyone if there are none.
func (p *Client) SendData(reliable bool, payload []byte, to ...string) {
	p.c.t.Helper()
	check(p.c.t, p.Client.SendData(reliable, payload, to...))
}

// Send sends a signalling request.
func (p *Client) Send(m *livekit.SignalRequest) {
	p.c.t.Helper()
	check(p.c.t, p.Client.Send(m))
}

// Subscribe subscribes to tracks or unsubscribes from them.
func (p *Client) Subscribe(yes bool, sids ...string) {
	p.c.t.Helper()
	check(p.c.t, p.Client.Subscribe(yes, sids...))
}

// Mute signals the mute state of a published track. The client keeps sending media either way.
func (p *Client) Mute(sid string, muted bool) {
	p.c.t.Helper()
	check(p.c.t, p.Client.Mute(sid, muted))
}

// Stays fails the test if the node has ended the session.
func (p *Client) Stays() {
	p.c.t.Helper()
	select {
	case <-p.Left():
		p.c.t.Errorf("the session of %s has ended: %v", p.Join().Participant.Identity, p.Err())
	default:
	}
}

// Ends waits until the node ends the session and checks the leave reason and action against want, for example
// "STATE_MISMATCH RECONNECT".
func (p *Client) Ends(want string) {
	p.c.t.Helper()
	select {
	case <-p.Left():
	case <-time.After(waitTimeout):
		p.c.t.Fatalf("the session of %s is still open", p.Join().Participant.Identity)
	}
	if err := p.Err(); err == nil || err.Error() != "leave: "+want {
		p.c.t.Errorf("the session of %s ended with %v, want %s", p.Join().Participant.Identity, err, want)
	}
}

// defaultClaims returns the default token claims for a participant.
func defaultClaims(identity, room string) *auth.Claims {
	return &auth.Claims{Identity: identity, Name: identity, Video: &auth.Grants{RoomJoin: true, Room: room}}
}

// Join connects a client to the given entry node, from that node's region. The optional hint requests a media node in a
// different region.
func (c *Cluster) Join(entry, room, identity string, hint ...string) *Client {
	c.t.Helper()
	query := ""
	if len(hint) > 0 {
		query = "?region=" + hint[0]
	}
	return c.join(c.Nodes[entry].Region, entry, query, client.Options{Token: c.Token(defaultClaims(identity, room))})
}

// JoinAs is like Join but uses the given token claims.
func (c *Cluster) JoinAs(entry string, claims *auth.Claims) *Client {
	c.t.Helper()
	return c.join(c.Nodes[entry].Region, entry, "", client.Options{Token: c.Token(claims)})
}

// JoinWith is like Join but uses the given client options.
func (c *Cluster) JoinWith(entry, room, identity string, o client.Options) *Client {
	c.t.Helper()
	o.Token = c.Token(defaultClaims(identity, room))
	return c.join(c.Nodes[entry].Region, entry, "", o)
}

// JoinFrom is like Join but places the client in the given region.
func (c *Cluster) JoinFrom(region, entry, room, identity string) *Client {
	c.t.Helper()
	return c.join(region, entry, "", client.Options{Token: c.Token(defaultClaims(identity, room))})
}

func (c *Cluster) join(region, entry, query string, o client.Options) *Client {
	c.t.Helper()
	cl, err := c.connect(region, entry, o, query)
	if err != nil {
		c.t.Fatalf("joining through %s: %v", entry, err)
	}
	return cl
}

// Connect connects a client using the token in o, and returns any error instead of failing the test. query is appended
// to the URL.
func (c *Cluster) Connect(entry string, o client.Options, query string) (*Client, error) {
	c.t.Helper()
	return c.connect(c.Nodes[entry].Region, entry, o, query)
}

func (c *Cluster) connect(region, entry string, o client.Options, query string) (*Client, error) {
	ctx, cancel := context.WithTimeout(c.t.Context(), waitTimeout)
	defer cancel()
	host := c.newHost(region)
	o.URL = fmt.Sprintf("ws://%s:7880%s", c.Nodes[entry].Host.IP(), query)
	o.Dial, o.Net, o.Single = host.DialContext, host.Pion(), o.Single || c.Single && !o.BuiltInPage
	cl, err := client.Connect(ctx, o)
	if err != nil {
		return nil, err
	}
	p := &Client{cl, c}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.clients = append(c.clients, p)
	return p, nil
}

// newHost creates a simulated host for a new client.
func (c *Cluster) newHost(region string) *sim.Host {
	n := c.hosts.Add(1)
	return c.Net.Host(fmt.Sprintf("client-%d", n), region, fmt.Sprintf("10.1.%d.%d", n/250, n%250+1))
}

// httpTransport returns a transport that sends requests from a new host in the node's region.
func (c *Cluster) httpTransport(node string) *http.Transport {
	return &http.Transport{DialContext: c.newHost(c.Nodes[node].Region).DialContext, DisableKeepAlives: true}
}

// get sends an HTTP GET request to a node's client port.
func (c *Cluster) get(node, path string) (status int, body string) {
	c.t.Helper()
	res, err := (&http.Client{Transport: c.httpTransport(node)}).Get("http://" + c.Nodes[node].Host.IP().String() + ":7880" + path)
	check(c.t, err)
	defer res.Body.Close()
	b, err := io.ReadAll(res.Body)
	check(c.t, err)
	return res.StatusCode, string(b)
}

// sidOf waits until another participant publishes a track with the given source, and returns its SID.
func (p *Client) sidOf(identity string, source livekit.TrackSource) (sid string) {
	p.c.t.Helper()
	p.Wait(source.String()+" of "+identity, func() bool {
		for _, track := range p.Participants()[identity].GetTracks() {
			if track.Source == source {
				sid = track.Sid
			}
		}
		return sid != ""
	})
	return sid
}

// Spread joins one participant, named "on-NODE", on every node. Within a region, placement prefers the node that
// already serves the room, so Spread marks the region's other nodes as draining during each join.
func (c *Cluster) Spread(room string) map[string]*Client {
	c.t.Helper()
	// A node that has just started cancels a drain, assuming that it was requested before the restart. Wait until this
	// startup period is over.
	time.Sleep(5 * time.Second)
	out := make(map[string]*Client)
	for name, m := range c.Nodes {
		var others []*Member
		for _, o := range c.Nodes {
			if o.Region == m.Region && o != m {
				others = append(others, o)
			}
		}
		c.setState(others, view.Draining)
		out[name] = c.Join(name, room, "on-"+name)
		if got := livekit.NodeOf(out[name].Join().Participant); got != name {
			for _, row := range m.Node.Placement().Explain(placement.Request{Room: room, Region: m.Region, Entry: name}) {
				c.t.Logf("%+v", row)
			}
			c.t.Fatalf("placed on %s, want %s", got, name)
		}
		c.setState(others, view.Serving)
	}
	return out
}
