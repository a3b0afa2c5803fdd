package events

import (
	"slices"
	"testing"
	"time"

	"go.uber.org/goleak"

	"maille/node/auth"
	"maille/node/room/roster"
	"maille/proto/livekit"
	roompb "maille/proto/room"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// ann returns the roster entry that the given node reports for the participant ann.
func ann(node, sid string, state livekit.ParticipantInfo_State, tracks ...string) *roster.Member {
	m := &roster.Member{Node: node, Member: &roompb.Member{Info: &livekit.ParticipantInfo{Identity: "ann", Sid: sid, State: state}}}
	for _, t := range tracks {
		m.Info.Tracks = append(m.Info.Tracks, &livekit.TrackInfo{Sid: t})
	}
	return m
}

// withSource grants m permission to publish one source, and returns m.
func withSource(m *roster.Member, source string) *roster.Member {
	m.Info.Permission = (&auth.Grants{CanPublishSources: []string{source}}).Permission()
	return m
}

func TestEvents(t *testing.T) {
	const joined, active = livekit.ParticipantInfo_JOINED, livekit.ParticipantInfo_ACTIVE
	type step struct {
		old, new    *roster.Member
		reason      livekit.DisconnectReason
		after       time.Duration
		paris, lyon []string
	}
	for name, steps := range map[string][]step{
		"a meeting": {
			{new: ann("paris", "PA_1", joined)},
			{old: ann("paris", "PA_1", joined), new: ann("paris", "PA_1", active), paris: []string{Joined}},
			{old: ann("paris", "PA_1", active), new: ann("paris", "PA_1", active, "TR_1"), paris: []string{TrackPublished}},
			{old: ann("paris", "PA_1", active, "TR_1"), new: ann("paris", "PA_1", active, "TR_2"), paris: []string{TrackPublished, TrackUnpublished}},
			{old: ann("paris", "PA_1", active, "TR_2"), reason: livekit.DisconnectReason_CLIENT_INITIATED, paris: []string{TrackUnpublished, Left}},
		},
		"removed": {
			{old: ann("lyon", "PA_1", active), reason: livekit.DisconnectReason_PARTICIPANT_REMOVED, lyon: []string{Left}},
			{after: ReturnWithin},
		},
		"screen share permission revoked": {
			{old: ann("paris", "PA_1", active), new: withSource(ann("paris", "PA_1", active), "camera"), paris: []string{GrantsChanged}},
			{old: withSource(ann("paris", "PA_1", active), "camera"), new: withSource(ann("lyon", "PA_1", active), "camera")},
		},
		"never connected": {
			{new: ann("paris", "PA_1", joined)},
			{old: ann("paris", "PA_1", joined), reason: livekit.DisconnectReason_JOIN_FAILURE, paris: []string{Aborted}},
		},
		"joins again elsewhere": {
			{old: ann("paris", "PA_1", active), new: ann("lyon", "PA_2", active), paris: []string{Left}, lyon: []string{Joined}},
		},
		"continues elsewhere": {
			{old: ann("paris", "PA_1", active, "TR_1"), new: ann("lyon", "PA_1", active, "TR_1")},
		},
		"her node fails and she continues": {
			{old: ann("brest", "PA_1", active, "TR_1")},
			{new: ann("lyon", "PA_1", active, "TR_1"), after: ReturnWithin / 2},
			{after: ReturnWithin},
		},
		"her node fails for good": {
			{old: ann("brest", "PA_1", active, "TR_1")},
			{after: ReturnWithin, lyon: []string{TrackUnpublished, Left}},
		},
	} {
		t.Run(name, func(t *testing.T) {
			paris, lyon, now := New("paris"), New("lyon"), time.Unix(1000, 0)
			for i, s := range steps {
				now = now.Add(s.after)
				for _, node := range []struct {
					log   *Log
					first bool
					want  []string
				}{{paris, false, s.paris}, {lyon, true, s.lyon}} {
					var got []string
					var all []*livekit.WebhookEvent
					if s.old != nil || s.new != nil {
						all = node.log.Changes([]roster.Change{{Old: s.old, New: s.new, Reason: s.reason}}, now)
					}
					for _, e := range append(all, node.log.Due(now, node.first)...) {
						got = append(got, e.Event)
					}
					if !slices.Equal(got, node.want) {
						t.Errorf("step %d: %s reports %v, want %v", i, node.log.self, got, node.want)
					}
				}
			}
		})
	}
}
