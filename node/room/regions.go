package room

import (
	"errors"
	"sync/atomic"

	"maille/relay/track"
)

var errOutsideRegions = errors.New("room: the link passes through a node outside the room's regions")

// limitedEnv is the Env as one room sees it. A link that takes a detour outside the room's regions does not exist.
type limitedEnv struct {
	Env
	regions atomic.Pointer[[]string]
}

func (e *limitedEnv) admits(node string) bool { return e.Admit(node, *e.regions.Load()) }

func (e *limitedEnv) Linked(node string) bool     { return e.Env.Linked(node) && e.admits(node) }
func (e *limitedEnv) Responsive(node string) bool { return e.Env.Responsive(node) && e.admits(node) }

func (e *limitedEnv) Send(node, channel string, msg []byte) error {
	if !e.admits(node) {
		return errOutsideRegions
	}
	return e.Env.Send(node, channel, msg)
}

func (e *limitedEnv) Offer(node, channel string, msg []byte) error {
	if !e.admits(node) {
		return errOutsideRegions
	}
	return e.Env.Offer(node, channel, msg)
}

func (e *limitedEnv) Pull(node, room string, into *track.Track) Upstream {
	if !e.admits(node) {
		return nil
	}
	return e.Env.Pull(node, room, into)
}

// followDetours treats a link that starts or stops passing outside the room's regions like one that went down or up.
func (r *Room) followDetours() {
	if len(r.regions()) == 0 {
		return
	}
	for node := range r.exchange.Nodes() {
		if barred := !r.env.admits(node); barred != r.barred[node] {
			r.barred[node] = barred
			r.LinkChanged(node)
		}
	}
}
