package exchange

import roompb "maille/proto/room"

// maxRecordsSize limits the tombstones in one message, in bytes. It leaves most of a link's channel to the roster.
const maxRecordsSize = 1 << 20

// Confirm asks the peers to confirm everything that has been sent to them. It returns the argument for Held.
func (e *Exchange) Confirm() (version uint64) {
	e.Report(new(roompb.Roster)) // an earlier confirmation must not count
	e.awaited = e.version
	for _, p := range e.peers {
		e.requestConfirmation(p)
	}
	return e.awaited
}

func (e *Exchange) requestConfirmation(p *peer) {
	if p.synced && p.confirmed < e.awaited {
		e.Tell(p.node, &roompb.Confirm{Version: e.awaited})
	}
}

// Held reports whether some peer has confirmed a version, and whether all responsive peers have.
func (e *Exchange) Held(version uint64) (some, all bool) {
	all = true
	for _, p := range e.peers {
		if p.confirmed >= version {
			some = true
		} else if e.holds(p) {
			all = false
		}
	}
	return some, all
}

// Alone reports whether no reachable node could hold a copy of the records.
func (e *Exchange) Alone() bool {
	for node, p := range e.peers {
		if p.serves && e.node.Linked(node) {
			return false
		}
	}
	return len(e.node.Standbys(e.record)) == 0
}

func (e *Exchange) handleConfirm(p *peer, c *roompb.Confirm) {
	if e.roster.Version(p.node) >= c.Version { // otherwise a snapshot follows, with another request
		e.Tell(p.node, &roompb.Confirmed{Version: c.Version, Superseding: e.roster.Superseding(p.node, maxRecordsSize)})
	}
}

// correctStaleOwner sends a peer the records that supersede its sessions. The node that wrote them may have failed
// before it could reach that peer.
func (e *Exchange) correctStaleOwner(node string) {
	if records := e.roster.Superseding(node, maxRecordsSize); len(records) > 0 {
		e.Tell(node, &roompb.Confirmed{Version: e.roster.Version(node), Superseding: records})
	}
}

func (e *Exchange) handleConfirmed(p *peer, c *roompb.Confirmed) {
	if c.Version == 0 {
		delete(e.recalled, p.node)
	}
	p.confirmed = max(p.confirmed, c.Version)
	if len(c.Superseding) > 0 {
		e.room.Changed(p.node, e.roster.Bury(c.Superseding))
	}
}
