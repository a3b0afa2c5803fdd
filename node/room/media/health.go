package media

import (
	"maille/node/rtc"
	"maille/relay"
	"maille/relay/allocate"
)

// LinkReading counts what happened to a room's packets on one incoming link during an interval.
type LinkReading struct {
	Lost, Repaired, Shed rtc.Ratio
	// Down is true if tracks of the node have subscribers, but no route.
	Down bool
}

// ReadLinks returns the readings since the previous call, by the node at the other end.
func (t *Tracks) ReadLinks() map[string]LinkReading {
	out := make(map[string]LinkReading)
	for _, r := range t.remote {
		u := &r.current
		if u.node == "" {
			if r.track.Sinks() > 0 && !t.node.Linked(r.origin) {
				out[r.origin] = LinkReading{Down: true}
			}
			continue
		}
		now, l := u.source.Stats(), out[u.node]
		packets, lost, shed := int64(now.Packets-u.read.Packets), int64(now.Lost-u.read.Lost), int64(now.Shed-u.read.Shed)
		l.Lost.Add(lost, packets+lost)
		l.Repaired.Add(int64(now.Repaired-u.read.Repaired), packets)
		l.Shed.Add(shed, packets+lost+shed)
		u.read, out[u.node] = now, l
	}
	return out
}

// Relayed reports whether packets of another node's tracks arrive through a third one.
func (t *Tracks) Relayed(origin string) bool {
	for _, r := range t.remote {
		if u := &r.current; r.origin == origin && u.node != "" && u.node != origin && u.source.Stats().Packets > 0 {
			return true
		}
	}
	return false
}

// Reception describes a subscription that carries media, or would if bandwidth and load allowed.
type Reception struct {
	Publisher string
	// Origin is the publisher's node. Via is the node that sends the track here, or "" if there is none.
	Origin, Via string
	Video       bool
	Thumbnail   bool // a video that is neither a speaker nor a screen share
	// Wanted and Sent are the spatial layers of a video; see rtc.Subscriber.Layers.
	Wanted, Sent int
}

// Receptions iterates over what the client receives. It does not visit idle subscriptions.
func (s *Subscriber) Receptions(yield func(Reception) bool) {
	for sid, sender := range s.peer.Awake {
		sub := s.subscriptionOf(sid, sender)
		if sub == nil || sub.info.Muted {
			continue
		}
		r := Reception{Publisher: sub.publisher, Origin: sub.node, Video: kindOf(sub.info) == relay.Video}
		if remote := s.tracks.remote[sender.TrackID()]; remote != nil {
			r.Via = remote.current.node
		}
		if r.Video {
			r.Wanted, r.Sent = sender.Layers()
			r.Thumbnail = s.tracks.class(sub.publisher, sub.info) == allocate.Thumbnail
		}
		if r.Wanted >= 0 && (r.Video || sender.Sending()) && !yield(r) {
			return
		}
	}
}
