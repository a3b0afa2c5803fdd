package https

import (
	"crypto/x509"
	"fmt"
	"strings"
	"time"

	adminpb "maille/proto/admin"
)

// A certificate expires soon during the last 1/expiryFraction of its lifetime, by which time any automatic renewal has
// been failing for a while, but no earlier than expiryWarning before its end. deploy/alerts.yaml uses the same values.
const (
	expiryFraction = 6
	expiryWarning  = 14 * 24 * time.Hour
)

const problemPrefix, pendingText = "the TLS certificate for ", "has not been obtained yet"

// Unusable returns the problem of a certificate that browsers would refuse, or nil. final is false while the first request
// to the CA is running.
func Unusable(problems []*adminpb.Problem) (p *adminpb.Problem, final bool) {
	for _, p := range problems {
		if p.Urgent && strings.Contains(p.Text, problemPrefix) {
			return p, !strings.HasSuffix(p.Text, pendingText)
		}
	}
	return nil, false
}

// status describes the certificate for one host name.
type status struct {
	name    string
	leaf    *x509.Certificate // nil if there is none yet
	failure string            // what went wrong in the latest attempt to replace it, if anything
	next    string            // what an operator should do about a problem
}

// problem returns what is wrong with the certificate, or nil.
func (s status) problem(now time.Time) *adminpb.Problem {
	p := &adminpb.Problem{Urgent: true, Next: s.next}
	date := func(t time.Time) string { return t.UTC().Format("2006-01-02 15:04 MST") }
	switch c := s.leaf; {
	case c == nil:
		p.Text = pendingText
	case c.VerifyHostname(s.name) != nil:
		p.Text = fmt.Sprintf("does not match that name: it is valid for %q", c.DNSNames)
	case now.After(c.NotAfter):
		p.Text = "expired on " + date(c.NotAfter)
	case c.NotAfter.Sub(now) < min(lifetime(c)/expiryFraction, expiryWarning):
		p.Urgent, p.Text = false, "expires on "+date(c.NotAfter)
	case s.failure != "":
		p.Urgent, p.Text = false, "is valid until "+date(c.NotAfter)
	default:
		return nil
	}
	p.Text = problemPrefix + s.name + " " + p.Text
	if s.failure != "" {
		p.Text += "; " + s.failure
	}
	return p
}

func lifetime(c *x509.Certificate) time.Duration { return c.NotAfter.Sub(c.NotBefore) }

func (s *Service) problems() (out []*adminpb.Problem) {
	for _, c := range s.all {
		c.get() // notices replaced files
		if p := c.status().problem(time.Now()); p != nil {
			p.Node = s.deps.Config.Name
			out = append(out, p)
		}
	}
	return out
}

// Validity is the validity period of a certificate. It is zero if the certificate has not been obtained yet.
type Validity struct {
	Expiry   int64 // Unix time in seconds
	Lifetime time.Duration
}

// Certificates returns the validity of the certificates by host name. If a name has two, it returns the one that expires
// first. It does not block.
func (s *Service) Certificates() map[string]Validity {
	out := make(map[string]Validity)
	for _, c := range s.all {
		st, v := c.status(), Validity{}
		if st.leaf != nil {
			v = Validity{st.leaf.NotAfter.Unix(), lifetime(st.leaf)}
		}
		if other, ok := out[st.name]; !ok || v.Expiry < other.Expiry {
			out[st.name] = v
		}
	}
	return out
}
