package egress

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"maille/node/store"
	adminpb "maille/proto/admin"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

// lister shows the cluster's recordings to backends and operators.
type lister struct {
	*env
	topology *topology
	registry *registry
}

func (l *lister) list(q *livekit.ListEgressRequest) *livekit.ListEgressResponse {
	out := new(livekit.ListEgressResponse)
	for _, row := range l.find(q) {
		info := l.registry.describe(row.Value)
		if info == nil || q.RoomName != "" && info.RoomName != q.RoomName || q.Active && ended(info) {
			continue
		}
		out.Items = append(out.Items, l.listed(row.Value, info))
	}
	slices.SortFunc(out.Items, func(a, b *livekit.EgressInfo) int {
		return cmp.Or(cmp.Compare(b.StartedAt, a.StartedAt), cmp.Compare(a.EgressId, b.EgressId))
	})
	return out
}

// find returns the records that match a request, using the most selective index. If the request has an egress ID, its
// other filters are ignored.
func (l *lister) find(q *livekit.ListEgressRequest) []store.Row[*meshpb.Recording] {
	switch {
	case q.EgressId != "":
		if rec, ok := l.registry.recordings.Get(q.EgressId); ok {
			return []store.Row[*meshpb.Recording]{{ID: q.EgressId, Value: rec}}
		}
		return nil
	case q.RoomName != "" && q.Active:
		return l.registry.recordings.Find(activeRoomLabel(q.RoomName))
	case q.RoomName != "":
		return l.registry.recordings.Find(roomLabel(q.RoomName))
	case q.Active:
		return l.registry.recordings.Find(activeLabel)
	}
	return l.registry.recordings.List("")
}

// listed returns a recording as backends see it. It fills in the duration of running streams, which is not stored. If
// the recording's node has failed, it also reports on that node's behalf that the recording was stopped and why the
// file is delayed.
func (l *lister) listed(rec *meshpb.Recording, info *livekit.EgressInfo) *livekit.EgressInfo {
	out := l.registry.public(rec, info)
	if ended(info) {
		return out
	}
	for _, stream := range slices.Concat(out.StreamResults, out.GetStream().GetInfo()) {
		if stream.StartedAt > 0 && stream.EndedAt == 0 {
			stream.Duration = max(l.topology.lastAlive(rec, time.Now()).UnixNano()-stream.StartedAt, 0)
		}
	}
	if !l.cluster.Health(rec.Node).Alive() &&
		len(l.topology.inRegion(rec, info, l.cluster.Succession(l.cluster.Nodes()))) == 0 {
		regions, _ := l.topology.regionsOf(rec, info)
		out.Error = "the recording is waiting for a node in the regions that its room allows: " + strings.Join(regions, ", ")
	}
	if l.registry.endTime(rec, info).IsZero() ||
		l.cluster.Health(rec.Node).Alive() && !l.registry.lastCommand(info.EgressId).GetStop() {
		return out
	}
	out.Status = livekit.EgressStatus_EGRESS_ENDING
	if only := onlyOn(rec, currentFile(rec, info)); only != "" && !l.cluster.Health(only).Alive() {
		out.Error = "the file is waiting for node " + only + ", which has the recording on its disk"
	}
	return out
}

// problems reports the files that are delayed because their storage or their node is unavailable.
func (l *lister) problems() (out []*adminpb.Problem) {
	for _, info := range l.list(&livekit.ListEgressRequest{Active: true}).Items {
		if info.Error != "" {
			out = append(out, &adminpb.Problem{Text: fmt.Sprintf("recording %s of room %q: %s", info.EgressId, info.RoomName, info.Error)})
		}
	}
	return out
}
