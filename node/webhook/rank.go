package webhook

// score ranks a node for a room, given the rendezvous.Hash of both names; the highest score comes first. It combines cached
// hashes, which is far cheaper than rendezvous.Sort, and gives another order. All releases must compute the same scores. The
// constants come from SplitMix64.
func score(room, node uint64) uint64 {
	x := room ^ node
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}

// bestPeer returns the highest-ranked peer that can send a queue's events, or nil.
func (o *outbox) bestPeer(q *queue) (best *peer) {
	for _, p := range o.peers {
		if p.serves(q) && (best == nil || score(q.hash, p.hash) > score(q.hash, best.hash)) {
			best = p
		}
	}
	return best
}

// outranks reports whether a peer comes before this node in a queue's ranking.
func (o *outbox) outranks(p *peer, q *queue) bool {
	return p != nil && p.serves(q) && score(q.hash, p.hash) > score(q.hash, o.hash)
}
