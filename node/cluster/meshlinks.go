package cluster

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"maille/relay/fault"
	"maille/relay/link"
	"maille/relay/track"
)

// ErrNoLink is returned when a message is sent to a node whose link is not up.
var ErrNoLink = errors.New("cluster: no link to that node")

// Session returns the link session with a peer, or nil.
func (m *Mesh) Session(peer string) *link.Session {
	if !m.isStarted() {
		return nil
	}
	return m.links.Session(peer)
}

// Sessions returns all link sessions.
func (m *Mesh) Sessions() []*link.Session {
	if !m.isStarted() {
		return nil
	}
	return m.links.Sessions()
}

// Peers implements Transport.
func (m *Mesh) Peers() (peers []string) {
	for _, s := range m.Sessions() {
		peers = append(peers, s.Peer())
	}
	return peers
}

// Evidence implements Transport.
func (m *Mesh) Evidence(peer string) Evidence {
	e := Evidence{Hung: m.stalled.has(peer)}
	if at, ok := m.interruptedAt.Load(peer); ok {
		e.InterruptedAt = at.(time.Time)
	}
	s := m.Session(peer)
	if s == nil {
		return e
	}
	select {
	case <-s.Done():
	default:
		e.LinkUp, e.Quiet, e.Overdue, e.Unprobed = true, s.Quiet(), s.Overdue(), s.Unprobed()
	}
	return e
}

// Send implements Transport.
func (m *Mesh) Send(ctx context.Context, peer, channel string, msg []byte) error {
	s := m.Session(peer)
	if s == nil {
		return ErrNoLink
	}
	return s.SendWait(ctx, channel, msg)
}

// linkHandler implements link.Handler.
type linkHandler struct{ mesh *Mesh }

func (h linkHandler) Up(s *link.Session) {
	m := h.mesh
	if !m.awaitStart() {
		return
	}
	m.log.Info("link up", "peer", s.Peer())
	m.stalled.clear(s.Peer())
	fault.Critical(&m.wg, func() { m.watchProcess(s) })
	fault.Critical(&m.wg, func() { m.leaveTunnels(s) })
	if !m.links.Route(s.Peer()).Direct() {
		m.followDetour(s)
	}
	m.cluster.LinkChanged(s.Peer(), true)
	m.Rooms.LinkChanged(s.Peer())
}

func (h linkHandler) Down(s *link.Session, err error) {
	m := h.mesh
	level := slog.LevelWarn
	if link.Orderly(err) {
		level = slog.LevelInfo
	}
	m.log.Log(m.ctx, level, "link down", "peer", s.Peer(), "err", err)
	if errors.Is(err, link.ErrSilent) {
		m.interruptedAt.Store(s.Peer(), time.Now())
		fault.Critical(&m.wg, func() { m.probe(s) })
	}
	m.cluster.LinkChanged(s.Peer(), false)
	m.Rooms.LinkChanged(s.Peer())
}

func (h linkHandler) Message(s *link.Session, channel string, msg []byte) {
	if !h.mesh.cluster.Deliver(s.Peer(), channel, msg) {
		s.MarkInUse() // the peer shares a room with this node, perhaps as its standby
		h.mesh.Rooms.Message(s, channel, msg)
	}
}

func (h linkHandler) Serve(s *link.Session, ref link.TrackRef) (*track.Track, error) {
	return h.mesh.Rooms.ServeTrack(s.Peer(), ref)
}
