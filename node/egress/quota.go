package egress

import (
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

const (
	// The quotas of a room. The first allows for one recording per track in a meeting of several hundred participants.
	// The others include the recordings that are still listed after their end.
	maxActivePerRoom = 1000
	maxListedPerRoom = 5000
	maxRoomSize      = 8 << 20 // bytes
	// automaticPercent is the share of a room's quotas that participants can use up by joining and publishing. The rest
	// is left for the recordings that a backend requests.
	automaticPercent = 80
	// maxTriggers limits the automatic recordings that one participant causes per triggerInterval, so that the other
	// participants are still recorded.
	maxTriggers     = 100
	triggerInterval = time.Hour

	// Once a table is reservePercent full, the rest is reserved for ordinary use: rooms that stay within
	// ordinaryRecordings and ordinaryRoomSize, and commands of up to ordinaryCommandSize.
	reservePercent      = 75
	ordinaryRecordings  = 20
	ordinaryRoomSize    = 32 << 10 // bytes
	ordinaryCommandSize = 512      // bytes
)

func exhausted(format string, a ...any) error {
	return status.Errorf(codes.ResourceExhausted, format, a...)
}

// roomUsage is what a room's recordings take up in the store.
type roomUsage struct{ active, listed, size int }

// check returns an error if the room cannot have another recording. percent is the share of the quotas that applies.
func (u roomUsage) check(room string, percent int, reserveOnly bool) error {
	switch {
	case u.active >= maxActivePerRoom*percent/100:
		return exhausted("room %q has %d active recordings, which is the limit; stop one first", room, u.active)
	case u.listed >= maxListedPerRoom*percent/100 || u.size >= maxRoomSize*percent/100:
		return exhausted("room %q has used its quota with %d recordings (%d KiB) in the last 24 hours; retry later", room, u.listed, u.size>>10)
	case reserveOnly && (u.listed >= ordinaryRecordings*percent/100 || u.size >= ordinaryRoomSize*percent/100):
		return exhausted("the cluster's quota for recordings is nearly used up, and the rest is reserved for rooms with fewer recordings than %q; retry later", room)
	}
	return nil
}

// quotas keeps one room or scope from filling the tables.
type quotas struct {
	*env
	registry *registry
}

// check returns a ResourceExhausted status error if a room or its scope cannot have another recording. Nodes
// check their own copy of the store, so concurrent requests can exceed a quota by one recording per node.
func (q *quotas) check(room string, percent int) error {
	if scope := q.deps.Config.Current().Scopes.OfRoom(room); scope != nil && scope.MaxRecordings > 0 && q.registry.recordings.Count(scopeLabel(scope.Name)) >= int(scope.MaxRecordings) {
		return exhausted("scope %q has reached its limit of %d concurrent recordings (max_recordings); stop one first", scope.Name, scope.MaxRecordings)
	}
	u := roomUsage{active: q.registry.recordings.Count(activeRoomLabel(room))}
	for _, row := range q.registry.recordings.Find(roomLabel(room)) {
		u.listed, u.size = u.listed+1, u.size+len(row.Value.Info)
	}
	return u.check(room, percent, q.reserveOnly(recordingsPrefix))
}

// reserveOnly reports whether only the reserve of a table is left.
func (q *quotas) reserveOnly(prefix string) bool {
	for _, u := range q.deps.Store.Usage() {
		if u.Prefix == prefix {
			return u.Entries >= u.MaxEntries/100*reservePercent || u.Bytes >= u.MaxBytes/100*reservePercent
		}
	}
	return false
}
