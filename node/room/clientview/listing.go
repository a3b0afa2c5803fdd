package clientview

import (
	"crypto/sha256"
	"encoding/base64"
	"slices"
	"strings"
	"time"

	"maille/proto/livekit"
)

// maxListed limits a Listing to about 500 bytes of a token, and the tokens signed for one join. Larger rooms rely on
// tombstones alone.
const maxListed = 16

// Listing is the sessions that one client lists. A resuming client does not report them, and every node that knew a
// session may have failed, so they travel in the client's token.
//
// An entry is a sid and a short hash of the identity. Tokens end up in access logs, so they name nobody else.
type Listing struct {
	Entries []string
	// unknown is the entries from the token that this node has not seen in its roster. They are dropped at deadline.
	unknown  []string
	deadline time.Time
}

func entry(info *livekit.ParticipantInfo) string {
	hash := sha256.Sum256([]byte(info.Identity))
	return info.Sid + "." + base64.RawURLEncoding.EncodeToString(hash[:3])
}

// Listed returns the entries for the sessions that clients list or are about to, or nil if there are too many.
func (p *Participants) Listed() (out []string) {
	if p.roster.Len()+len(p.absent) > maxListed {
		return nil
	}
	for _, m := range p.roster.Members() {
		if visible(m) {
			out = append(out, entry(m.Info))
		}
	}
	for _, a := range p.absent {
		out = append(out, entry(a.member.Info))
	}
	for _, u := range p.waiting {
		if !u.hidden && u.info.State == livekit.ParticipantInfo_DISCONNECTED && len(out) < maxListed {
			out = append(out, entry(u.info))
		}
	}
	return out
}

// Set records the result of Listed for the client with the sid self, and reports whether it needs a new token.
func (l *Listing) Set(listed []string, self string) (stale bool) {
	now := slices.DeleteFunc(slices.Concat(listed, l.unknown), func(e string) bool { return strings.HasPrefix(e, self+".") })
	now = now[:min(len(now), maxListed)]
	stale = listed == nil && len(now) < len(l.Entries) || slices.ContainsFunc(now, func(e string) bool { return !slices.Contains(l.Entries, e) })
	l.Entries = now
	return stale
}

// Resumed takes the entries from the token with which the client has resumed.
func (l *Listing) Resumed(entries []string, now time.Time) {
	l.unknown, l.deadline = slices.Clone(entries[:min(len(entries), maxListed)]), now.Add(AbsenceTimeout)
}

// Unknown returns the sids from the client's token that have not been found in the roster yet.
func (l *Listing) Unknown() (sids []string) {
	for _, e := range l.unknown {
		sid, _, _ := strings.Cut(e, ".")
		sids = append(sids, sid)
	}
	return sids
}

// Departures returns the updates that remove the sessions in the client's token which have been replaced, or have not
// resumed in time. They have no identity: livekit-client looks it up by the sid, and older versions then remove whichever
// session has that identity. They must therefore be sent before the roster's changes.
func (l *Listing) Departures(p *Participants, now time.Time) (out []Update) {
	if len(l.unknown) == 0 {
		return nil
	}
	var sids map[string]string // by identity hash
	l.unknown = slices.DeleteFunc(l.unknown, func(e string) bool {
		sid, hash, _ := strings.Cut(e, ".")
		if m := p.roster.BySid(sid); m != nil && visible(m) || p.isAbsent(sid) {
			return true
		}
		if sids == nil {
			sids = p.sidsByHash()
		}
		if sids[hash] == "" && now.Before(l.deadline) {
			return false
		}
		out = append(out, Update{info: &livekit.ParticipantInfo{Sid: sid, State: livekit.ParticipantInfo_DISCONNECTED}})
		return true
	})
	return out
}

func (p *Participants) sidsByHash() map[string]string {
	out := make(map[string]string)
	for _, m := range p.roster.Members() {
		if sid, hash, _ := strings.Cut(entry(m.Info), "."); visible(m) {
			out[hash] = sid
		}
	}
	return out
}
