package polls

import (
	"context"
	"path"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/node/api"
	"maille/node/meet/directory"
	"maille/node/util/pause"
	meetpb "maille/proto/meet"
	meshpb "maille/proto/mesh"
)

const (
	// openTimeout ends a vote that its chair has forgotten, long before its ballots expire.
	openTimeout = 12 * time.Hour
	// abandonedInterval is how often the holder of the lease looks for polls to finish.
	abandonedInterval = 3 * time.Second
	// serviceName is the caller of what the service does by itself, in the audit log.
	serviceName = "meeting service"
)

// finishAbandoned finishes the polls whose meeting is over, and those whose count was interrupted.
func (s *Service) finishAbandoned(ctx context.Context) {
	ctx = api.OnBehalfOf(ctx, serviceName, "")
	warned := make(map[string]bool)
	for pause.For(ctx, abandonedInterval) {
		for _, row := range s.polls.Find(unfinished) {
			// A node that is behind would take a complete secret vote for an incomplete one.
			if !s.opts.Quorum() || !s.abandoned(row.Value) || !s.api.CatchUp() {
				continue
			}
			switch p, committed, err := s.finish(ctx, row.ID, unattended, witnesses{}); {
			case err != nil && !warned[row.ID]:
				warned[row.ID] = true
				s.opts.Log.Warn("a vote is not counted yet; retrying", "meeting", row.Value.Meeting, "err", err)
			case committed && p.Cancellation != meetpb.Poll_NONE:
				s.api.AuditLog(api.Call{
					Method: "Meeting POST /polls/{item}/cancel " + path.Base(row.ID) + " " + reasonOf(p),
					Room:   directory.RoomName(p.Meeting), Caller: serviceName, Result: "ok",
				})
			}
		}
	}
}

// reasonOf returns why a poll was cancelled, as the API spells it, or "".
func reasonOf(p *meetpb.Poll) string {
	if p.Cancellation == meetpb.Poll_NONE {
		return ""
	}
	return strings.ToLower(p.Cancellation.String())
}

func (s *Service) abandoned(p *meetpb.Poll) bool {
	now, m := s.api.Now(), s.api.Directory.Get(p.Meeting)
	if p.State == meetpb.Poll_CLOSING {
		return now.Sub(time.UnixMilli(p.ClosedMs)) >= abandonedInterval
	}
	// A later round of the meeting only means that this node is behind.
	over := m != nil && m.Round >= p.Round && !s.api.Decisions.Controls(m).IsCurrent(p.Round, p.OpenedMs)
	return over || now.Sub(time.UnixMilli(p.OpenedMs)) >= openTimeout
}

// CancelRunning returns the new value of an entry in a snapshot that is being restored, or nil if it is not a running
// poll. A snapshot lacks the ballots that were acknowledged after it, and the key of a secret vote. The restored
// cluster finishes the cancellation, which puts it in the audit log.
func CancelRunning(e *meshpb.Entry, now time.Time) []byte {
	p := new(meetpb.Poll)
	if e.Deleted || !strings.HasPrefix(e.Key, pollKind.Prefix) || proto.Unmarshal(e.Value, p) != nil || !isRunning(p) {
		return nil
	}
	p.State, p.Cancellation, p.ClosedMs = meetpb.Poll_CLOSING, meetpb.Poll_RESTORED, now.UnixMilli()
	value, _ := proto.Marshal(p) // it was just decoded
	return value
}
