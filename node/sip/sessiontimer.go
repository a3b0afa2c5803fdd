package sip

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/emiago/sipgo/sip"
)

const (
	// minSessionInterval is the shortest interval that RFC 4028 allows (section 4).
	minSessionInterval = 90 * time.Second
	// expiryMargin is how long before the end of its interval a session that was not refreshed is ended, so that the BYE
	// still passes firewalls that follow the timer (RFC 4028 section 10).
	expiryMargin = 32 * time.Second
	// minRefreshInterval is the shortest time between two attempts to refresh a session. It is in the range that RFC 3261
	// section 14.1 sets for the caller after a 491.
	minRefreshInterval = 3 * time.Second

	statusIntervalTooSmall = 422
)

// sessionTimer is the state of a session timer (RFC 4028). The zero value never expires. A node does not ask for a timer
// itself, because it detects dead calls by their missing audio.
type sessionTimer struct {
	interval  time.Duration
	minimum   time.Duration // the largest Min-SE of the dialog, or 0
	refreshAt time.Time     // zero if the remote party refreshes, or while a refresh is in progress
	expiresAt time.Time
}

// secondsOf returns the duration and the refresher parameter of the first header with one of the given names. The
// duration is 0 if there is no valid header.
func secondsOf(m sip.Message, names ...string) (d time.Duration, refresher string) {
	values := tokens(m, names...)
	if len(values) == 0 {
		return 0, ""
	}
	fields := strings.Split(strings.Join(strings.Fields(values[0]), ""), ";")
	for _, parameter := range fields[1:] {
		if role, ok := strings.CutPrefix(parameter, "refresher="); ok {
			refresher = role
		}
	}
	seconds, _ := strconv.ParseUint(fields[0], 10, 32)
	return time.Duration(seconds) * time.Second, refresher
}

func secondsHeader(name string, d time.Duration, refresher string) sip.Header {
	value := strconv.FormatInt(int64(d/time.Second), 10)
	if refresher != "" {
		value += ";refresher=" + refresher
	}
	return sip.NewHeader(name, value)
}

func sessionExpires(m sip.Message) (d time.Duration, refresher string) {
	return secondsOf(m, "Session-Expires", "x")
}

func supportsTimer(req *sip.Request) bool {
	return slices.Contains(tokens(req, "Supported", "Require"), "timer")
}

// intervalTooSmall reports whether req must be refused with 422. A sender without session timers would not understand
// that status: a proxy has added the header.
func intervalTooSmall(req *sip.Request) bool {
	interval, _ := sessionExpires(req)
	return (req.IsInvite() || req.Method == sip.UPDATE) && interval > 0 && interval < minSessionInterval && supportsTimer(req)
}

// restart starts a new interval, or stops the timer if interval is 0.
func (t *sessionTimer) restart(interval time.Duration, refreshes bool, now time.Time) {
	if *t = (sessionTimer{minimum: t.minimum}); interval == 0 {
		return
	}
	t.interval = max(interval, minSessionInterval)
	t.expiresAt = now.Add(t.interval - min(expiryMargin, t.interval/3))
	if refreshes {
		t.refreshAt, t.expiresAt = now.Add(t.interval/2), now.Add(t.interval)
	}
}

// accept restarts the timer for an INVITE or UPDATE, and returns the headers for the 2xx response (section 9).
func (t *sessionTimer) accept(req *sip.Request, now time.Time) []sip.Header {
	interval, refresher := sessionExpires(req)
	minimum, _ := secondsOf(req, "Min-SE")
	t.minimum = max(t.minimum, minimum)
	if !supportsTimer(req) {
		refresher = "uas"
	} else if refresher != "uas" {
		refresher = "uac"
	}
	if t.restart(interval, refresher == "uas", now); interval == 0 {
		return nil
	}
	out := []sip.Header{secondsHeader("Session-Expires", t.interval, refresher)}
	if supportsTimer(req) {
		out = append(out, sip.NewHeader("Require", "timer"))
	}
	return out
}

// accepted restarts the timer for a 2xx response to this node's INVITE or UPDATE (section 7.2). A response without the
// header comes from a phone that does not know timers, so this node goes on refreshing for the proxy that asked for one.
func (t *sessionTimer) accepted(res *sip.Response, now time.Time) {
	interval, refresher := sessionExpires(res)
	if interval == 0 {
		interval = t.interval
	}
	t.restart(interval, refresher != "uas", now)
}

// raise adopts the minimum of a 422 response, and reports whether a retry can succeed (section 7.3).
func (t *sessionTimer) raise(res *sip.Response) bool {
	minimum, _ := secondsOf(res, "Min-SE")
	if res.StatusCode != statusIntervalTooSmall || minimum <= t.minimum {
		return false
	}
	t.minimum, t.interval = minimum, max(t.interval, minimum)
	return true
}

// headers returns the headers for this node's INVITE or UPDATE.
func (t *sessionTimer) headers() (out []sip.Header) {
	if t.interval > 0 {
		out = append(out, secondsHeader("Session-Expires", max(t.interval, t.minimum), "uac"))
	}
	if t.minimum > 0 {
		out = append(out, secondsHeader("Min-SE", t.minimum, ""))
	}
	return out
}

// due reports whether the session has expired, and whether to start a refresh now.
func (t *sessionTimer) due(now time.Time) (expired, refresh bool) {
	if refresh = !t.refreshAt.IsZero() && !now.Before(t.refreshAt); refresh {
		t.refreshAt = time.Time{}
	}
	return !t.expiresAt.IsZero() && !now.Before(t.expiresAt), refresh
}

// postpone schedules another attempt after a refresh was refused: soon, or after half of the remaining time.
func (t *sessionTimer) postpone(soon bool, now time.Time) {
	if t.refreshAt = now.Add(minRefreshInterval); !soon {
		t.refreshAt = now.Add(max(minRefreshInterval, t.expiresAt.Sub(now)/2))
	}
}
