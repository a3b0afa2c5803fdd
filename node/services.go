package node

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	random "math/rand/v2"
	"net"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/node/agent"
	"maille/node/auth"
	"maille/node/config"
	"maille/node/room"
	"maille/node/room/sid"
	"maille/node/rtc"
	"maille/node/signal"
	"maille/node/turn"
	"maille/node/webhook"
	"maille/node/whip"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
	"maille/proto/meshrpc"
)

// openTURN opens the ports of the TURN server that are configured, and the server if there are any.
func (n *Node) openTURN() error {
	t := n.cfg.TURN
	if len(n.cfg.TURNURLs()) == 0 {
		return nil
	}
	cfg := turn.Config{
		Password: n.verifier.RelayPassword, Media: n.engine.Media(), Peers: n.engine.Addresses, Log: n.log, Refused: &n.refused,
	}
	if t.TLS != 0 {
		c, err := turn.LoadCertificate(t.Cert, t.Key, n.log)
		if err != nil {
			return fmt.Errorf("turn.cert and turn.key: %w; name PEM files of a certificate and its private key, or set turn.tls_port to 0", err)
		}
		cfg.Certificate = c.Get
	}
	var err error
	listen := func(port int) net.Listener {
		if port == 0 || err != nil {
			return nil
		}
		var ln net.Listener
		ln, err = n.net.Listen("tcp", n.cfg.BindAddr(port))
		return ln
	}
	cfg.TCP, cfg.TLS = listen(t.TCP), listen(t.TLS)
	if t.UDP != 0 && err == nil {
		cfg.UDP, err = n.net.ListenPacket("udp", n.cfg.BindAddr(t.UDP))
	}
	if err != nil {
		for _, ln := range []net.Listener{cfg.TCP, cfg.TLS} {
			if ln != nil {
				err = errors.Join(err, ln.Close())
			}
		}
		return err
	}
	n.turn, err = turn.New(cfg)
	return err
}

// openWebhooks starts to send events to back ends. Without URLs it only ends what an earlier
// configuration left.
func (n *Node) openWebhooks() error {
	c := n.cfg.Webhook
	events := c.Events
	if len(events) == 0 {
		events = config.WebhookEvents
	}
	n.webhooks = webhook.New(webhook.Config{
		Node: n.self.Name, URLs: c.URLs, Events: events, Key: n.cfg.WebhookKey(), Keys: n.verifier, Shared: n.shared,
		Nodes: func() []string { return n.peers(n.gossip.Snapshot()) }, Dial: n.net.DialContext,
		Now: n.now, Rand: random.Float64, Log: n.log,
	})
	n.onEvent = append(n.onEvent, n.webhooks.Event)
	return nil
}

func (n *Node) newWhip() *whip.Handler {
	return whip.New(whip.Config{
		Self: n.self.Name, Verify: n.verifyAPI, Host: n, Forward: n.forwardSession, Codecs: rtc.Codecs(),
		Answered: n.meters.answered, Refused: n.meters.refused, Joined: n.auditJoin, NewID: rand.Text, Now: n.now, Log: n.log,
	})
}

// forwardSession passes a request for a WHIP or WHEP session to the node that has the session.
func (n *Node) forwardSession(ctx context.Context, node string, r *meshpb.SessionRequest) (*meshpb.SessionResponse, error) {
	cc, err := n.conn(node)
	if err != nil {
		return nil, status.Error(codes.Unavailable, err.Error())
	}
	return meshrpc.NewSessionsClient(cc).Call(ctx, r)
}

func (n *Node) newAgents() *agent.Service {
	return agent.New(agent.Config{
		Mesh: cluster{n}, Shared: n.shared, Verify: n.verifyAPI, Mint: n.verifier.Mint, Report: n.event,
		Info: &livekit.ServerInfo{
			Version: CompatVersion, Protocol: room.Protocol, Region: n.self.Region, NodeId: "ND_" + n.self.Name, AgentProtocol: agent.Protocol,
		},
		Now: n.now, NewID: sid.New, Log: n.log,
	})
}

const (
	// learnWithin is how long a node may take to apply what the Raft leader did: an agent can join
	// through a node that does not know its room yet.
	learnWithin = 2 * time.Second
	learnEvery  = 100 * time.Millisecond
)

// checkJob refuses an agent that comes too late for its job: it would open its room again, or join a later
// one of the same name, which has agents of its own. The SDKs of agents give up on the status of an
// auth.Error.
func (n *Node) checkJob(ctx context.Context, j *signal.Join) error {
	if j.Claims.Job == nil {
		return nil
	}
	sid, ok := n.agents.RoomOf(j.Claims)
	if !ok {
		return &auth.Error{Kind: auth.JobOver}
	}
	return n.requireRoom(ctx, j.Room, sid, auth.JobOver)
}

// checkStaying refuses a client whose API key was withdrawn, unless the meeting goes on in which it was then.
func (n *Node) checkStaying(ctx context.Context, j *signal.Join) error {
	// Without a session the server API has sent the client to another room.
	s := j.Claims.Session
	if !j.Claims.Staying || s == nil {
		return nil
	}
	index, ok := n.leaderIndex(ctx)
	if !ok {
		return nil
	}
	err := n.requireRoom(ctx, j.Room, s.Room, auth.WithdrawnKey)
	if n.raft.Applied() < index {
		return nil // a node that has just started can hear from the leader before it gets the rooms
	}
	return err
}

// leaderIndex returns up to where the leader has applied Raft's log; false if this node does not reach one.
func (n *Node) leaderIndex(ctx context.Context) (uint64, bool) {
	leader := n.raft.Leader()
	if leader == n.self.Name {
		return n.raft.Applied(), true
	}
	cc, err := n.conn(leader)
	if err != nil {
		return 0, false
	}
	ctx, cancel := context.WithTimeout(ctx, reachWithin)
	defer cancel()
	res, err := meshrpc.NewPlacementClient(cc).Status(ctx, new(meshpb.StatusRequest))
	return res.GetApplied(), err == nil
}

// requireRoom returns an auth.Error unless a room is still the one with a sid. This node can learn of it later than others.
func (n *Node) requireRoom(ctx context.Context, room, sid string, otherwise auth.Kind) error {
	for wait := learnWithin; wait > 0; wait -= learnEvery {
		if cmp.Or(n.raft.State().Room(room), n.unrecorded(room)).GetSid() == sid {
			return nil
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(learnEvery):
		}
	}
	return &auth.Error{Kind: otherwise}
}
