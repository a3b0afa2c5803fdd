package decisions

import (
	"net/url"
	"strings"
	"time"

	"maille/node/meet/directory"
	"maille/node/meet/rights"
	"maille/node/store"
	meetpb "maille/proto/meet"
)

// sessionKind tells a lock who was present on a node that has failed or restarted, without comparing clocks. It is
// keyed by the identity and the media node. Only a fault leaves an entry behind.
var sessionKind = store.Kind{
	Name: "sessions in meetings", Prefix: "meet/session/", MaxEntries: 400_000, MaxBytes: 64 << 20,
	Life: 24 * time.Hour,
}

// markSuffix follows the key of a session that was found missing. The mark has its own key, so that it cannot restore
// a session that has just ended.
const markSuffix = "/missing"

// Session is one that its participant has not ended.
type Session struct {
	Identity, Node, Sid, Group string
	// MissingMs is when a node found that its room no longer lists it, or 0.
	MissingMs int64
}

func identityKey(m *meetpb.Meeting, identity string) string {
	return directory.RoundKey(m, url.PathEscape(identity)+"/")
}

func (s Session) key(m *meetpb.Meeting) string {
	return identityKey(m, s.Identity) + url.PathEscape(s.Node)
}

// StartSession replaces the earlier sessions of an identity. If the table is full, a lock during a failover may shut
// the participant out.
func (ds *Store) StartSession(m *meetpb.Meeting, s Session) {
	earlier := ds.sessions.List(identityKey(m, s.Identity))
	sinceMs := max(ds.now().UnixMilli(), ds.Controls(m).FinishedMs+1)
	_ = ds.sessions.Put(s.key(m), &meetpb.Session{Sid: s.Sid, Group: s.Group, SinceMs: sinceMs})
	for _, row := range earlier {
		if row.ID != s.key(m) {
			ds.sessions.Delete(row.ID)
		}
	}
}

// EndSession forgets a session, unless a later one has replaced it.
func (ds *Store) EndSession(m *meetpb.Meeting, s Session) {
	if stored, _ := ds.sessions.Get(s.key(m)); stored.GetSid() == s.Sid {
		ds.sessions.Delete(s.key(m))
	}
}

// MarkSession dates a session's absence from its room, or undoes that.
func (ds *Store) MarkSession(m *meetpb.Meeting, s Session, missing bool) {
	if key := s.key(m) + markSuffix; missing {
		_ = ds.sessions.Put(key, &meetpb.Session{Sid: s.Sid, SinceMs: ds.now().UnixMilli()}) // the next check retries
	} else {
		ds.sessions.Delete(key)
	}
}

// Sessions returns those of the running meeting.
func (ds *Store) Sessions(c rights.Controls) (sessions []Session) {
	round := directory.RoundKey(c.Meeting, "")
	for _, row := range ds.sessions.List(round) {
		identity, node, _ := strings.Cut(strings.TrimPrefix(row.ID, round), "/")
		if strings.Contains(node, "/") || row.Value.SinceMs <= c.FinishedMs {
			continue
		}
		s := Session{Sid: row.Value.Sid, Group: row.Value.Group}
		s.Identity, _ = url.PathUnescape(identity) // both are written by Session.key
		s.Node, _ = url.PathUnescape(node)
		if mark, _ := ds.sessions.Get(row.ID + markSuffix); mark.GetSid() == s.Sid {
			s.MissingMs = mark.SinceMs
		}
		sessions = append(sessions, s)
	}
	return sessions
}
