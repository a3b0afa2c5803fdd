package node

import (
	"context"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/node/auth"
	"maille/node/config"
	"maille/node/guard"
	"maille/node/room"
	"maille/node/rtc"
	"maille/node/signal"
	"maille/placement/policy"
	"maille/proto/livekit"
	"maille/relay"
	"maille/relay/track"
)

// env implements room.Env.
type env struct{ n *Node }

func (e *env) Self() string        { return e.n.self.Name }
func (e *env) Region() string      { return e.n.self.Region }
func (e *env) Engine() *rtc.Engine { return e.n.engine }
func (e *env) Version() string     { return CompatVersion }
func (e *env) Now() time.Time      { return e.n.now() }
func (e *env) Voided(c *auth.Claims) bool {
	return e.n.revoked.Void(c, e.n.now()) || e.n.verifier.Ended(c.Key)
}

func (e *env) Void(c *auth.Claims, before time.Time) {
	v := auth.Revoke(c, e.n.now())
	if !before.IsZero() {
		v = v.Before(before)
	}
	e.n.revoked.revoke(v)
}

func (e *env) Forward(from *room.Room, identity, to string, failed func()) {
	e.n.wg.Go(func() { e.n.forwardAgain(from, identity, to, failed) })
}

func (e *env) Event(what *livekit.WebhookEvent) { e.n.event(what) }

func (e *env) Refuse(why guard.Reason) { e.n.refused.Add(why) }
func (e *env) Send(node, channel string, msg []byte) error {
	return e.n.send(node, channel, msg)
}

func (e *env) Offer(node, channel string, msg []byte) error {
	s := e.n.links.Session(node)
	if s == nil {
		return errNoLink
	}
	return s.Offer(channel, msg)
}

func (e *env) Linked(node string) bool {
	s := e.n.links.Session(node)
	if s == nil {
		return false
	}
	select {
	case <-s.Done():
		return false
	default:
		return true
	}
}

func (e *env) RegionOf(node string) string {
	m, _ := e.n.gossip.Snapshot().Node(node)
	return m.Region
}

func (e *env) Gateways(nodes []string) []string {
	return policy.Gateways(e.n.gossip.Snapshot(), nodes)
}

func (e *env) Pull(node, roomName string, into *track.Track) room.Upstream {
	return e.n.pull(node, roomName, into)
}

func (e *env) Revoke(node string, id relay.TrackID) {
	if s := e.n.links.Session(node); s != nil {
		s.Revoke(id)
	}
}

// ICEServers are the configured servers and the node's own TURN server.
func (e *env) ICEServers(c *auth.Claims) []*livekit.ICEServer {
	out := iceServers(e.n.cfg.ICEServers)
	if urls := e.n.cfg.TURNURLs(); len(urls) > 0 {
		username, password := e.n.verifier.RelayCredential(c)
		out = append(out, &livekit.ICEServer{Urls: urls, Username: username, Credential: password})
	}
	return out
}

func (e *env) RemoteUnmute() bool  { return e.n.cfg.Room.RemoteUnmute }
func (e *env) NodeAttribute() bool { return e.n.cfg.Room.NodeAttribute }

// omittedEntries is where the metadata and attributes are in the shared entries that are too long for
// the token of a participant who left, by its sid.
const omittedEntries = "omitted/"

// omittedLife is how long they are kept for a client that joins again.
const omittedLife = 5 * time.Minute

func (e *env) Token(c *auth.Claims) string {
	token, err := e.n.verifier.Refresh(c)
	if err != nil {
		e.n.log.Error("refresh token", "err", err)
	}
	return token
}

func (e *env) Left(p *livekit.ParticipantInfo) {
	if !auth.Long(p.Metadata, p.Attributes) {
		return
	}
	b, err := proto.Marshal(&livekit.ParticipantInfo{Metadata: p.Metadata, Attributes: p.Attributes})
	if err == nil {
		err = e.n.shared.Put(omittedEntries+p.Sid, b, omittedLife)
	}
	if err != nil {
		e.n.log.Warn("long metadata not kept", "identity", p.Identity, "err", err)
	}
}

// omittedWithin is how long a join waits for them: the client can be faster than the links.
const omittedWithin = time.Second

// restoreOmitted adds to the claims of a join what was too long for their token.
func (n *Node) restoreOmitted(ctx context.Context, r *room.Room, j *signal.Join) {
	c := j.Claims
	if c.Session == nil || !c.Session.Omitted {
		return
	}
	if j.Reconnect && r.Knows(j.Identity, c.Session.Sid) {
		return // the roster has it
	}
	ctx, cancel := context.WithTimeout(ctx, omittedWithin)
	defer cancel()
	info := new(livekit.ParticipantInfo)
	if b, ok := n.shared.Await(ctx, omittedEntries+c.Session.Sid); ok && proto.Unmarshal(b, info) == nil {
		c.Metadata, c.Attributes = info.Metadata, info.Attributes
	}
}

func iceServers(list config.ICEServers) []*livekit.ICEServer {
	var out []*livekit.ICEServer
	for _, s := range list {
		out = append(out, &livekit.ICEServer{Urls: s.URLs, Username: s.Username, Credential: s.Credential})
	}
	return out
}
