// Package part builds, filters and merges the parts of sessions. A part is what one node recorded about a session, from
// the join or takeover until the participant left that node. The package does no I/O.
package part

import (
	"cmp"
	"encoding/binary"
	"slices"
	"strings"

	pb "maille/proto/sessions"
)

// RefusedPrefix starts the sid of a refused join.
const RefusedPrefix = "RJ_"

// Refused reports whether p is a join that got no session.
func Refused(p *pb.Session) bool { return strings.HasPrefix(p.Sid, RefusedPrefix) }

// Key identifies a part on its node. Keys sort by start time.
func Key(p *pb.Session) string {
	return string(binary.BigEndian.AppendUint64(nil, uint64(p.StartMs))) + p.Sid
}

// SidOf returns the sid in a Key.
func SidOf(key string) string { return strings.ToValidUTF8(key[min(len(key), 8):], "") }

// Matches reports whether p meets the conditions of q, which may be nil.
func Matches(p *pb.Session, q *pb.ListRequest) bool {
	equal := func(want, got string, more ...string) bool {
		return want == "" || want == got || slices.Contains(more, got)
	}
	return q == nil || (equal(q.Identity, p.Identity, q.MoreIdentities...) || equal(q.Identity, p.User, q.MoreIdentities...)) &&
		equal(q.Room, p.Room, q.MoreRooms...) && equal(q.RoomSid, p.RoomSid) && equal(q.Prefix, p.Prefix) && equal(q.Label, p.Label) &&
		p.EndMs >= q.SinceMs && (q.UntilMs == 0 || p.StartMs <= q.UntilMs) &&
		(!q.PoorOnly || p.JoinFailure != "" || p.Totals.GetPoorMs() > 0)
}

// Group sorts parts into sessions, each with its oldest part first. A resuming client supplies its own sid, so the
// identity and the room must be equal too.
func Group(parts []*pb.Session) (sessions [][]*pb.Session) {
	slices.SortFunc(parts, func(a, b *pb.Session) int {
		return cmp.Or(cmp.Compare(a.StartMs, b.StartMs), cmp.Compare(a.Sid, b.Sid), cmp.Compare(a.EndMs, b.EndMs))
	})
	index := make(map[[3]string]int)
	for _, p := range parts {
		id := [3]string{p.Sid, p.Identity, p.Room}
		if i, ok := index[id]; ok {
			sessions[i] = append(sessions[i], p)
			continue
		}
		index[id] = len(sessions)
		sessions = append(sessions, []*pb.Session{p})
	}
	return sessions
}

// Merge combines one element of Group's result into a session. It reuses the parts' memory.
func Merge(parts []*pb.Session) *pb.Session {
	s := parts[0]
	s.Legs, s.Totals = []*pb.Leg{leg(s)}, cmp.Or(s.Totals, new(pb.Totals))
	for _, p := range parts[1:] {
		s.Legs = append(s.Legs, leg(p))
		s.EndMs, s.Live, s.LeaveReason = max(s.EndMs, p.EndMs), p.Live, p.LeaveReason
		s.Node, s.Region, s.EntryNode, s.Placement = p.Node, p.Region, p.EntryNode, p.Placement
		s.Prefix, s.Transport = cmp.Or(p.Prefix, s.Prefix), cmp.Or(p.Transport, s.Transport)
		s.Label = cmp.Or(s.Label, p.Label)
		if p.Transport != "" { // a v1.4.0 node records no key exchange, and did not use the previous one
			s.DtlsVersion, s.KeyExchange = p.DtlsVersion, p.KeyExchange
		}
		if p.JoinFailure == "" && p.Transport != "" {
			s.JoinFailure = ""
		}
		s.Resumes += p.Resumes
		s.Events = append(s.Events, p.Events...)
		addTotals(s.Totals, p.Totals)
		for _, f := range p.Findings {
			addFinding(s, f)
		}
		for _, span := range p.Timeline {
			addSpan(s, span)
		}
	}
	return s
}

func leg(p *pb.Session) *pb.Leg {
	return &pb.Leg{
		StartMs: p.StartMs, EndMs: p.EndMs, Node: p.Node, Region: p.Region, EntryNode: p.EntryNode,
		Placement: p.Placement, Prefix: p.Prefix, Transport: p.Transport, LeaveReason: p.LeaveReason,
		DtlsVersion: p.DtlsVersion, KeyExchange: p.KeyExchange,
	}
}

// Speakers returns the fields of a part and its samples that name another participant.
func Speakers(p *pb.Session, samples []*pb.Sample) (identities []*string) {
	add := func(cause pb.Cause, culprit *string) {
		if cause == pb.Cause_SPEAKER_UPLINK && *culprit != "" {
			identities = append(identities, culprit)
		}
	}
	for _, f := range p.Findings {
		if add(f.Cause, &f.Culprit); f.Worst != nil {
			add(f.Worst.Cause, &f.Worst.Culprit)
		}
	}
	for _, s := range samples {
		add(s.Cause, &s.Culprit)
	}
	return identities
}

// Erased returns the time until which an identity's history is erased, in Unix milliseconds, or 0.
type Erased func(identity string) int64

// Apply clears the erased speakers from a part and its samples. It returns false if the part itself is erased. An erasure
// covers the whole of each part that had started by then.
func (until Erased) Apply(p *pb.Session, samples []*pb.Sample) (keep bool) {
	for _, identity := range Speakers(p, samples) {
		if p.StartMs <= until(*identity) {
			*identity = ""
		}
	}
	return p.StartMs > until(p.Identity) && (p.User == "" || p.StartMs > until(p.User))
}
