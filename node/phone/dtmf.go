package phone

import "strings"

// Keys of a phone come as events in RTP (RFC 4733) or, from older systems, as SIP INFO.

// keys are the characters of the events 0 to 11.
const keys = "0123456789*#"

// keyEvents finds the keys in RTP events: each comes in several packets with the same timestamp.
type keyEvents struct {
	begun bool
	last  uint32 // timestamp
}

// take returns the key of a packet's payload, if that is the first one of the key.
func (e *keyEvents) take(timestamp uint32, payload []byte) (key byte, ok bool) {
	if len(payload) < 4 || int(payload[0]) >= len(keys) || e.begun && int32(timestamp-e.last) <= 0 {
		return 0, false
	}
	e.begun, e.last = true, timestamp
	return keys[payload[0]], true
}

// infoKey returns the key of a SIP INFO: application/dtmf has the character alone, application/dtmf-relay behind
// "Signal=". Some systems write * and # as 10 and 11.
func infoKey(contentType, body string) (key byte, ok bool) {
	switch kind, _, _ := strings.Cut(strings.ToLower(contentType), ";"); strings.TrimSpace(kind) {
	case "application/dtmf":
	case "application/dtmf-relay":
		_, rest, found := strings.Cut(strings.ToLower(body), "signal")
		rest, found2 := strings.CutPrefix(strings.TrimSpace(rest), "=")
		if !found || !found2 {
			return 0, false
		}
		body, _, _ = strings.Cut(strings.TrimSpace(rest), "\n")
	default:
		return 0, false
	}
	switch body = strings.TrimSpace(body); body {
	case "10":
		return '*', true
	case "11":
		return '#', true
	}
	if len(body) != 1 || !strings.Contains(keys, body) {
		return 0, false
	}
	return body[0], true
}
