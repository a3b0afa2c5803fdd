package rooms

import (
	"errors"

	"maille/node/room/exchange"
	"maille/relay/link"
	"maille/relay/track"
)

// errNoTrack is returned to a peer that requests a track of a room that is not open on this node.
var errNoTrack = errors.New("rooms: no such track on this node")

// LinkChanged implements cluster.RoomHost.
func (s *Service) LinkChanged(peer string) {
	for _, r := range s.open.all() {
		r.LinkChanged(peer)
	}
}

// NodeGone implements cluster.RoomHost.
func (s *Service) NodeGone(node string) {
	for _, r := range s.open.all() {
		r.NodeGone(node)
	}
}

// Message implements cluster.RoomHost.
func (s *Service) Message(from *link.Session, channel string, msg []byte) {
	name, lossy := exchange.RoomOf(channel)
	r := s.open.find(name)
	if r == nil && !lossy {
		r = s.standBy(from.Peer(), name, msg)
	}
	switch {
	case r == nil:
		if answer := exchange.NotServed(msg); answer != nil {
			_ = from.Send(channel, answer) // if this fails, the peer retries
		}
	case lossy:
		r.ReceiveLossy(from.Peer(), msg)
	default:
		r.Receive(from.Peer(), msg)
	}
}

// ServeTrack implements cluster.RoomHost.
func (s *Service) ServeTrack(peer string, ref link.TrackRef) (*track.Track, error) {
	r := s.open.find(ref.Room)
	if r == nil {
		return nil, errNoTrack
	}
	return r.Serve(peer, ref.ID)
}
