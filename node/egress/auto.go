package egress

import (
	"context"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"maille/node/egress/plan"
	"maille/proto/livekit"
)

const (
	// autoStartTimeout is how long the service keeps trying to start one of a room's automatic recordings.
	autoStartTimeout       = 30 * time.Second
	autoStartRetryInterval = time.Second
)

// onEvent starts the automatic recordings configured in a room's settings (LiveKit's RoomEgress): room composite, per
// participant and per track. It does not block.
func (s *Service) onEvent(e *livekit.WebhookEvent) {
	record := s.room(e.GetRoom().GetName())
	if len(record.GetSettings().GetEgress()) == 0 {
		return
	}
	auto := new(livekit.RoomEgress)
	if err := proto.Unmarshal(record.Settings.Egress, auto); err != nil {
		s.log.Warn("cannot decode the auto egress settings of a room", "room", record.Name, "err", err)
		return
	}
	info := plan.Auto(e, auto)
	if info == nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	switch n := s.countTrigger(e); {
	case n == maxTriggers+1:
		s.log.Warn("participant has caused too many automatic recordings; skipping further ones", "room", record.Name, "participant", e.Participant.GetIdentity())
	case n <= maxTriggers && !s.closed:
		s.unit.Go(&s.wg, func() { s.startWithRetry(info) })
	}
}

// startWithRetry starts a recording, retrying as long as no node is available.
func (s *Service) startWithRetry(info *livekit.EgressInfo) {
	ctx, cancel := context.WithTimeout(s.watching, autoStartTimeout)
	defer cancel()
	for {
		err := s.checkQuotas(info.RoomName, automaticPercent)
		if err == nil {
			_, err = s.StartRecording(ctx, proto.CloneOf(info))
		}
		if err == nil {
			return
		}
		if status.Code(err) != codes.Unavailable || ctx.Err() != nil {
			s.log.Warn("failed to start automatic recording", "room", info.RoomName, "err", err)
			return
		}
		select {
		case <-ctx.Done():
		case <-time.After(autoStartRetryInterval):
		}
	}
}

// CheckAuto returns a gRPC status error if one of a room's automatic recordings could never start.
func CheckAuto(auto *livekit.RoomEgress) error { return plan.CheckAuto(auto) }
