package sip

import "strings"

// DTMF digits arrive as RTP telephone events (RFC 4733) or, from older systems, in SIP INFO requests.

// dtmfDigits holds the digits for event codes 0 to 11.
const dtmfDigits = "0123456789*#"

// dtmfReceiver extracts digits from RTP telephone events. Each digit is sent in several packets with the same
// timestamp.
type dtmfReceiver struct {
	started bool
	last    uint32 // RTP timestamp of the last digit
}

// receive returns the digit in payload if this is the first packet received for that digit.
func (e *dtmfReceiver) receive(timestamp uint32, payload []byte) (digit byte, ok bool) {
	if len(payload) < 4 || int(payload[0]) >= len(dtmfDigits) || e.started && int32(timestamp-e.last) <= 0 {
		return 0, false
	}
	e.started, e.last = true, timestamp
	return dtmfDigits[payload[0]], true
}

// parseInfoDTMF returns the digit in the body of a SIP INFO request. An application/dtmf body is just the digit; in
// application/dtmf-relay the digit follows "Signal=". Some systems encode * and # as 10 and 11.
func parseInfoDTMF(contentType, body string) (digit byte, ok bool) {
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
	if len(body) != 1 || !strings.Contains(dtmfDigits, body) {
		return 0, false
	}
	return body[0], true
}
