package register

import (
	"cmp"
	"fmt"
	"net/netip"
	"strconv"
	"strings"
	"time"

	"github.com/emiago/sipgo/sip"

	"maille/node/sip/siptext"
	"maille/relay/backoff"
)

const (
	// maxExpiry caps the durations that a registrar can impose.
	maxExpiry = 24 * time.Hour
	// refreshMargin leaves time for one transaction that times out (32 s) and a retry before the binding expires.
	refreshMargin = time.Minute
	// minRefreshInterval protects against a registrar that grants almost no time.
	minRefreshInterval = 5 * time.Second
	// firstRetryDelay doubles up to maxRetryDelay while the registrar is unreachable or unavailable.
	firstRetryDelay = 5 * time.Second
	maxRetryDelay   = 2 * time.Minute
	// firstRejectedDelay doubles up to maxRejectedDelay while the registrar rejects the account. Providers lock an account
	// after a few wrong passwords within minutes. They also reject valid accounts during outages, so retries never stop.
	firstRejectedDelay = 5 * time.Minute
	maxRejectedDelay   = time.Hour
	// maxReasonSize limits the reason phrase in logs and in `maille status`, in bytes.
	maxReasonSize = 128
)

// Cause classifies a failed registration.
type Cause uint8

const (
	// Unreachable means that no response arrived. Another node may have more success.
	Unreachable Cause = iota
	// Unavailable means that the registrar responded with an error that is not about the account.
	Unavailable
	// Rejected means that the registrar does not accept the user name or the password.
	Rejected
)

// Failure describes a failed registration.
type Failure struct {
	Cause      Cause
	Text       string
	retryAfter time.Duration // from the Retry-After header
}

// Advice says what the operator should do.
func (f *Failure) Advice() string {
	return [...]string{
		Unreachable: "check register.registrar, register.proxy and register.transport in sip.trunks, and the firewall",
		Unavailable: "if this continues, ask the provider",
		Rejected:    "check register.username, register.auth_username and register.password in sip.trunks, then restart the node",
	}[f.Cause]
}

// failureOf classifies a final response other than 2xx.
func failureOf(res *sip.Response) *Failure {
	f := &Failure{Cause: Unavailable, Text: fmt.Sprintf("the registrar responded with %d %s", res.StatusCode, siptext.Excerpt(res.Reason, maxReasonSize))}
	switch res.StatusCode {
	case sip.StatusUnauthorized, sip.StatusForbidden, sip.StatusNotFound, sip.StatusProxyAuthRequired, sip.StatusGlobalDecline:
		f.Cause = Rejected
	}
	f.retryAfter, _ = secondsIn(res, "Retry-After")
	return f
}

// retryDelay returns the time to wait after f. earlier counts the similar failures that directly preceded it.
func (f *Failure) retryDelay(earlier int) time.Duration {
	retry := backoff.Exponential{Initial: firstRetryDelay, Max: maxRetryDelay}
	if f.Cause == Rejected {
		retry = backoff.Exponential{Initial: firstRejectedDelay, Max: maxRejectedDelay}
	}
	return max(retry.Delay(earlier), min(f.retryAfter, maxRejectedDelay))
}

// refreshDelay returns the time after which to refresh a binding.
func refreshDelay(granted time.Duration) time.Duration {
	return max(granted/2, granted-refreshMargin, minRefreshInterval)
}

// grantedExpiry returns the lifetime of contact's binding (RFC 3261 section 10.2.4). The response lists the bindings of
// other nodes and phones too, and a border controller may have changed the address or dropped the parameters of ours.
func grantedExpiry(res *sip.Response, contact sip.Uri, requested time.Duration) time.Duration {
	granted, ok := secondsIn(res, "Expires")
	if !ok {
		granted = requested
	}
	all, best := res.GetHeaders("Contact"), 0
	for _, h := range all {
		c, ok := h.(*sip.ContactHeader)
		if !ok {
			continue
		}
		likeness := 0
		for _, same := range []bool{
			len(all) == 1,
			c.Address.HostPort() == contact.HostPort(),
			c.Address.UriParams.GetOr(lineParameter, "") == contact.UriParams.GetOr(lineParameter, ""),
		} {
			if same {
				likeness++
			}
		}
		if expiry, ok := seconds(c.Params.GetOr("expires", "")); ok && likeness > best {
			granted, best = expiry, likeness
		}
	}
	return granted
}

// publicAddress returns the address from which the server received the request (RFC 3581), or the zero value if the
// server does not report its port.
func publicAddress(res *sip.Response) netip.AddrPort {
	via := res.Via()
	if via == nil {
		return netip.AddrPort{}
	}
	addr, err := netip.ParseAddr(strings.Trim(cmp.Or(via.Params.GetOr("received", ""), via.Host), "[]"))
	port, _ := strconv.ParseUint(via.Params.GetOr("rport", ""), 10, 32)
	if err != nil || addr.Zone() != "" || addr.IsUnspecified() || port == 0 || port > 65535 {
		return netip.AddrPort{}
	}
	return netip.AddrPortFrom(addr.Unmap(), uint16(port))
}

func secondsIn(res *sip.Response, header string) (time.Duration, bool) {
	if h := res.GetHeader(header); h != nil {
		return seconds(h.Value())
	}
	return 0, false
}

// seconds parses delta-seconds, and ignores a comment or parameters after them.
func seconds(text string) (time.Duration, bool) {
	var n uint32
	_, err := fmt.Sscanf(strings.TrimSpace(text), "%d", &n)
	return min(time.Duration(n)*time.Second, maxExpiry), err == nil
}
