package node

import (
	"errors"
	"log/slog"

	"maille/node/agent"
	"maille/node/room"
	"maille/node/room/exchange"
	"maille/node/shared"
	"maille/relay/link"
	"maille/relay/track"
)

// links implements link.Handler. It passes the messages and track requests of other nodes to
// the rooms.
type links struct {
	n *Node
}

// errNotServed answers a node that asks for a track that this node does not have.
var errNotServed = errors.New("node: no such track here")

func (l *links) Up(s *link.Session) {
	l.n.log.Info("link up", "peer", s.Peer())
	l.n.silence.end(s.Peer())
	l.n.wg.Go(func() { l.n.watchProcess(s) })
	l.n.revoked.send(s.Peer(), l.n.revoked.All(l.n.now()))
	l.n.shared.LinkUp(s.Peer())
	l.n.agents.LinkUp(s.Peer())
	for _, r := range l.n.rooms.all() {
		r.LinkChanged(s.Peer())
	}
}

func (l *links) Down(s *link.Session, err error) {
	level := slog.LevelWarn
	if link.Orderly(err) {
		level = slog.LevelInfo
	}
	l.n.log.Log(l.n.life, level, "link down", "peer", s.Peer(), "err", err)
	if errors.Is(err, link.ErrSilent) {
		l.n.wg.Go(func() { l.n.suspect(s) })
	}
	for _, r := range l.n.rooms.all() {
		r.LinkChanged(s.Peer())
	}
}

func (l *links) Message(s *link.Session, channel string, msg []byte) {
	switch channel {
	case revokedChannel:
		l.n.revoked.receive(s.Peer(), msg)
		return
	case shared.Channel:
		l.n.shared.Receive(s.Peer(), msg)
		return
	case agent.Channel:
		l.n.agents.Receive(s.Peer(), msg)
		return
	}
	name, lossy := exchange.RoomOf(channel)
	switch r := l.n.rooms.find(name); {
	case r == nil:
		if answer := exchange.NotServed(msg); answer != nil {
			_ = s.Send(channel, answer) // a new link asks again
		}
	case lossy:
		r.ReceiveLossy(s.Peer(), msg)
	default:
		r.Receive(s.Peer(), msg)
	}
}

func (l *links) Serve(s *link.Session, ref link.TrackRef) (*track.Track, error) {
	r := l.n.rooms.find(ref.Room)
	if r == nil {
		return nil, errNotServed
	}
	return r.Serve(s.Peer(), ref.ID)
}

// pull requests a track from another node, whose link becomes the source of the local track.
// Package room/route chooses the peer so that no loop can form.
func (n *Node) pull(peer, roomName string, into *track.Track) room.Upstream {
	s := n.links.Session(peer)
	if s == nil {
		return nil
	}
	return s.Pull(link.TrackRef{Room: roomName, ID: into.ID()}, into)
}

// errNoLink is the error of a message to a node without a session.
var errNoLink = errors.New("node: no link to that node")

func (n *Node) linked() (peers []string) {
	if n.links == nil { // while the node starts
		return nil
	}
	for _, s := range n.links.Sessions() {
		peers = append(peers, s.Peer())
	}
	return peers
}

func (n *Node) send(peer, channel string, msg []byte) error {
	s := n.links.Session(peer)
	if s == nil {
		return errNoLink
	}
	return s.Send(channel, msg)
}
