package room

import (
	"maps"
	"slices"

	"maille/node/auth"
)

// The SDKs' sync_state describes each track as it was published, whatever has been muted since. A new owner therefore
// continues with the state that the previous one has acknowledged. A change from the time in between arrives as a mute
// request; see also quirks.LosesMutes.

// tokenMutes returns whether each track in a token is muted, by sid. It is empty if the token does not say.
func tokenMutes(s *auth.Session) map[string]bool {
	muted := make(map[string]bool)
	if s.MutedTracks != nil {
		for _, sid := range s.Tracks {
			muted[sid] = slices.Contains(s.MutedTracks, sid)
		}
	}
	return muted
}

// acknowledgedMutes returns whether each track of a session that is being taken over is muted, by sid, according to the
// newer of its record and its token. A track that neither describes has no entry.
func (p *Participant) acknowledgedMutes() map[string]bool {
	record := p.takeover.prior.Info
	// A draining node's last report can arrive after the client.
	if m := p.room.roster.Get(p.identity); m != nil && m.Info.Sid == record.Sid && m.Info.Version > record.Version {
		record = m.Info
	}
	muted := make(map[string]bool)
	s := p.claims.Session
	if s != nil && s.Sid == record.Sid {
		muted = tokenMutes(s)
	}
	for _, t := range record.Tracks {
		// With equal versions the token is newer, because a report can be delayed by its rate limit.
		if _, inToken := muted[t.Sid]; !inToken || record.Version > s.Version {
			muted[t.Sid] = t.Muted
		}
	}
	return muted
}

// sessionMutes is like sessionTracks for auth.Session.MutedTracks.
func (st *sessionToken) sessionMutes() []string {
	p := st.participant
	a := p.takeover
	if a == nil || a.synced {
		return p.publisher.MutedSids()
	}
	sids, acknowledged := []string{}, p.acknowledgedMutes()
	for _, sid := range slices.Sorted(maps.Keys(a.tracks)) {
		switch muted, known := acknowledged[sid]; {
		case !known:
			return nil
		case muted:
			sids = append(sids, sid)
		}
	}
	return sids
}
