package sip

import "maille/node/feature"

// Reasons for refused calls in the audit log.
const (
	refusedTrunk    = "unknown trunk"
	refusedPassword = "wrong password"
	refusedPIN      = "unknown PIN"
	refusedGuessing = "too many unknown PINs"
	refusedRegion   = "region not allowed"
)

// auditRefusal reports an inbound call that was not admitted. room is empty if it is not known.
func (s *Service) auditRefusal(who caller, room, reason string) {
	s.deps.Events.PublishRefusedCall(feature.RefusedCall{Address: who.address, Trunk: who.trunk, Room: room, Reason: reason})
}
