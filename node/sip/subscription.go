package sip

import (
	"strconv"
	"strings"
	"time"

	"github.com/emiago/sipgo/sip"

	"maille/node/sip/siptext"
)

// A REFER creates a subscription, in which the trunk reports the progress of the transfer with NOTIFY (RFC 3515, as
// updated by RFC 6665 and RFC 7647).

const (
	// subscriptionLeadTime is how long before its expiry a subscription is refreshed, and how long after it the NOTIFY that
	// ends it may still arrive. It covers two retransmissions over UDP.
	subscriptionLeadTime = 2 * time.Second
	// statusBadEvent refuses a NOTIFY of another event package (RFC 6665 section 8.3.2).
	statusBadEvent = 489
)

// notification is the content of a NOTIFY about a REFER.
type notification struct {
	id         uint32 // CSeq of the REFER; 0 if the trunk omits it
	status     int    // of the call to the target; 0 if the body has none
	reason     string
	terminated bool
	expires    time.Duration // 0 if not given
}

// parseNotification returns false if req belongs to another event package. Some phone systems omit the Event and
// Subscription-State headers.
func parseNotification(req *sip.Request) (n notification, ok bool) {
	if events := tokens(req, "Event"); len(events) > 0 {
		name, parameters := splitHeaderValue(events[0])
		if name != "refer" {
			return n, false
		}
		n.id = parseUint32(parameter(parameters, "id"))
	}
	if states := tokens(req, "Subscription-State"); len(states) > 0 {
		name, parameters := splitHeaderValue(states[0])
		n.terminated, n.expires = name == "terminated", time.Duration(parseUint32(parameter(parameters, "expires")))*time.Second
	}
	body := req.Body()
	line, _, _ := strings.Cut(strings.TrimSpace(string(body[:min(len(body), siptext.MaxHeader)])), "\n")
	if fields := strings.Fields(line); len(fields) >= 2 && strings.EqualFold(fields[0], "SIP/2.0") {
		if code := parseUint32(fields[1]); code >= 100 && code < 700 {
			n.status, n.reason = int(code), siptext.Excerpt(strings.Join(fields[2:], " "), maxNumber)
		}
	}
	return n, true
}

// parseUint32 returns 0 if s is not a number, and saturates.
func parseUint32(s string) uint32 {
	n, _ := strconv.ParseUint(s, 10, 32)
	return uint32(n)
}

// subscription is what the trunk has reported about one REFER.
type subscription struct {
	notified   bool
	id         uint32 // as in notification
	status     int    // final status of the call to the target, or 0
	reason     string
	terminated bool
	expiresAt  time.Time // zero if unknown
	refreshAt  time.Time // zero if no refresh is due
}

// receive applies a NOTIFY. They can arrive in any order, so a final state is never reverted.
func (s *subscription) receive(n notification, now time.Time) {
	s.notified, s.id, s.terminated = true, max(s.id, n.id), s.terminated || n.terminated
	if s.status == 0 && n.status >= sip.StatusOK {
		s.status, s.reason = n.status, n.reason
	}
	s.extend(n.expires, now)
}

// extend sets the time that remains, unless that is 0.
func (s *subscription) extend(d time.Duration, now time.Time) {
	if d > 0 {
		s.expiresAt, s.refreshAt = now.Add(d), now.Add(max(d-subscriptionLeadTime, d/2))
	}
}

// over reports whether no further NOTIFY can arrive.
func (s *subscription) over(now time.Time) bool {
	return s.terminated || !s.expiresAt.IsZero() && now.Sub(s.expiresAt) >= subscriptionLeadTime
}

// refreshHeaders returns the headers of the SUBSCRIBE that extends the subscription by d (RFC 3515 section 2.4.4).
func (s *subscription) refreshHeaders(d time.Duration) []sip.Header {
	event := "refer"
	if s.id != 0 {
		event += ";id=" + strconv.FormatUint(uint64(s.id), 10)
	}
	return []sip.Header{sip.NewHeader("Event", event), secondsHeader("Expires", d, "")}
}
