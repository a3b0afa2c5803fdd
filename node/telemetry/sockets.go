package telemetry

import (
	"log/slog"
	"time"

	"maille/relay/udp"
)

// unsentLogInterval limits the warnings about failed sends, which can continue for as long as a host is misconfigured.
const unsentLogInterval = time.Minute

// socketLog logs the problems of the clients' sockets, which the packet path only counts.
type socketLog struct {
	log       *slog.Logger
	unsent    map[string]uint64 // at the last warning
	warned    time.Time
	fallbacks map[string]error // at the last update
}

// update takes the values of metrics.Sources.ClientUnsent and ClientFallbacks.
func (l *socketLog) update(now time.Time, unsent map[string]uint64, fallbacks map[string]error) {
	for feature, err := range fallbacks {
		if err != nil && l.fallbacks[feature] == nil {
			l.log.Warn("the media port cannot use a kernel feature, so forwarding needs more CPU", "feature", feature, "err", err)
		}
	}
	l.fallbacks = fallbacks
	if now.Sub(l.warned) < unsentLogInterval {
		return
	}
	for reason, total := range unsent {
		switch before := l.unsent[reason]; {
		case total == before:
		case reason != udp.NoGSO:
			l.log.Warn("failed to send packets to clients", "reason", reason, "packets", total-before)
			l.warned = now
		case before == 0: // GSO is retried periodically, and no packet is lost
			l.log.Warn("the route to some clients does not support GSO, so forwarding needs more CPU; check the interface's MTU and checksum offload")
		}
	}
	l.unsent = unsent
}
