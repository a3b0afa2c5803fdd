package clientview

import (
	"maps"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/proto/livekit"
)

// newestSession is the session of an identity that clients take for the newest.
type newestSession struct {
	sid      string
	joinedMs int64
	at       time.Time
}

func joinedMs(info *livekit.ParticipantInfo) int64 { return max(info.JoinedAtMs, info.JoinedAt*1000) }

// JoinTime returns the join time to show for a session, in Unix milliseconds. livekit-client ignores every update about
// a session that seems older than the one it lists for the identity, and the two can come from different clocks.
func (p *Participants) JoinTime(info *livekit.ParticipantInfo) int64 {
	switch n, known := p.newest[info.Identity]; {
	case !known:
		return joinedMs(info)
	case n.sid == info.Sid:
		return max(joinedMs(info), n.joinedMs)
	default:
		return max(joinedMs(info), n.joinedMs+1)
	}
}

func (p *Participants) withValidJoinTime(info *livekit.ParticipantInfo) *livekit.ParticipantInfo {
	if ms := p.JoinTime(info); ms != joinedMs(info) {
		info = proto.CloneOf(info)
		info.JoinedAt, info.JoinedAtMs = ms/1000, ms
	}
	return info
}

// asNewest returns info in a form that replaces any other session of its identity.
func (p *Participants) asNewest(info *livekit.ParticipantInfo, now time.Time) *livekit.ParticipantInfo {
	info = p.withValidJoinTime(info)
	p.newest[info.Identity] = newestSession{info.Sid, joinedMs(info), now}
	return info
}

// Missed returns the updates that remove sessions which this node knows only from their tombstones. They are for the
// clients that came from other nodes. Call it periodically.
func (p *Participants) Missed(now time.Time) (out []Update) {
	maps.DeleteFunc(p.unlistedSince, func(sid string, _ time.Time) bool { return p.roster.Tombstone(sid) == nil })
	for t := range p.roster.Tombstones() {
		info := t.Member.Info
		if _, listed := p.versions[info.Sid]; listed || t.Member.Hidden {
			continue
		}
		if _, waits := p.unlistedSince[info.Sid]; !waits {
			p.unlistedSince[info.Sid] = now
		}
		if !t.Ended && now.Sub(p.unlistedSince[info.Sid]) < AbsenceTimeout {
			continue
		}
		if _, absent := p.absent[info.Identity]; absent {
			continue // clients remove whichever session has the identity
		}
		p.versions[info.Sid] = sentVersion{info.Version, now}
		if m := p.roster.Get(info.Identity); m != nil && visible(m) {
			if joinedMs(info) >= p.JoinTime(m.Info) {
				p.asNewest(info, now)
				out = append(out, Update{info: p.asNewest(p.withValidVersion(m.Info), now)})
			}
			continue
		}
		gone := p.asNewest(&livekit.ParticipantInfo{
			Sid: info.Sid, Identity: info.Identity, JoinedAt: info.JoinedAt, JoinedAtMs: info.JoinedAtMs, Version: info.Version + 1,
			State: livekit.ParticipantInfo_DISCONNECTED, DisconnectReason: t.Reason,
		}, now)
		p.left[info.Identity] = left{last: p.left[info.Identity].last, visible: gone, at: now}
		out = append(out, Update{info: gone})
	}
	return out
}
