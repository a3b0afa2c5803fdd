package https

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io/fs"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"github.com/mholt/acmez/v3/acme"
)

const (
	// Retries while the CA is unreachable cost it nothing, so they start early, which helps while the network comes up.
	// The delay doubles after each failure.
	minUnreachableDelay = time.Second
	maxUnreachableDelay = 5 * time.Minute
	// Failed orders count against rate limits. Doubling from minRefusedDelay makes five attempts in the first hour, which
	// is what Let's Encrypt allows for one name.
	minRefusedDelay = 2 * time.Minute
	maxRefusedDelay = time.Hour
	// maxCADelay caps the delays that the CA asks for, so that one bad response cannot stop renewals.
	maxCADelay = 24 * time.Hour
	// renewalInfoInterval is how often the CA is asked when to renew (ARI, RFC 9773), unless it names an interval.
	renewalInfoInterval = 6 * time.Hour
	// minRenewalInfoInterval overrides a shorter interval from the CA, because maintain can run every second.
	minRenewalInfoInterval = time.Minute
	// maxOrderSpacing is the minimum time between two successful orders, or a third of the lifetime if that is less. It
	// prevents a loop if a wrong clock or the CA makes a new certificate due immediately.
	maxOrderSpacing = 24 * time.Hour
	// wakeInterval limits one sleep, because timers do not follow the wall clock when a machine is suspended.
	wakeInterval = 10 * time.Minute
	// leaseInterval is how often a node tries to take the lease while its certificate is due. It only reads local state
	// while another node has it.
	leaseInterval = time.Second
	// republishInterval prevents a loop between two nodes that cannot decode each other's certificate.
	republishInterval = time.Minute
	// publishDelay is how long a lease outlasts a successful order, so that the certificate reaches all nodes first.
	publishDelay = 10 * time.Second
)

// issuer is a CA.
type issuer interface {
	// order returns a new certificate chain and its key in PEM format. replaces may be nil.
	order(ctx context.Context, name string, replaces *x509.Certificate) ([]byte, *failure)
	renewalInfo(ctx context.Context, leaf *x509.Certificate) (acme.RenewalInfo, error)
}

// failure describes a failed order.
type failure struct {
	reason, next string
	counted      bool      // the CA may count the attempt against a rate limit
	ownAccount   bool      // this node could not register its account, so no order for the name was placed
	retryAfter   time.Time // zero unless the CA asked for a delay
}

// renewal provides a certificate from a CA.
type renewal struct {
	name    string
	ca      issuer
	storage storage
	shared  *shared
	log     *slog.Logger
	current atomic.Pointer[tls.Certificate]
	failed  atomic.Pointer[failure] // nil after a success

	// Only maintain uses the fields below.
	due                  time.Time // when to renew
	earliest             time.Time // no order is placed before this time
	ordered              time.Time // when this node last obtained a certificate
	published            time.Time // when this node last shared the current certificate
	askAt                time.Time // when to ask for renewal information
	info                 acme.RenewalInfo
	unreachable, refused time.Duration // the latest retry delays
	unsaved              []byte        // the current certificate, until it has been stored
	adopted              bool          // another node ordered the current certificate, with its own account
	seen                 []byte        // the cluster's certificate, when it was last found to be the current one
}

// newRenewal uses the stored certificate if there is one, so that a restart does not depend on the CA.
func newRenewal(name string, ca issuer, s storage, t tables, log *slog.Logger) *renewal {
	r := &renewal{name: name, ca: ca, storage: s, shared: t.share(s, name), log: log.With("domain", name)}
	c, err := s.loadCertificate(name)
	if err == nil {
		err = c.Leaf.VerifyHostname(name)
	}
	if err == nil {
		r.use(c)
	} else if !errors.Is(err, fs.ErrNotExist) {
		r.log.Warn("the stored certificate cannot be used; ordering a new one", "err", err)
	}
	return r
}

// use serves c, and schedules its renewal at two thirds of its lifetime, as Let's Encrypt recommends.
func (r *renewal) use(c *tls.Certificate) {
	r.current.Store(c)
	r.due, r.askAt, r.info = c.Leaf.NotAfter.Add(-lifetime(c.Leaf)/3), time.Time{}, acme.RenewalInfo{}
}

func (r *renewal) get() *tls.Certificate { return r.current.Load() }

func (r *renewal) status() status {
	s := status{name: r.name, next: "wait for the order in progress; the node's log shows the result"}
	if c := r.get(); c != nil {
		s.leaf = c.Leaf
	}
	if f := r.failed.Load(); f != nil {
		s.failure, s.next = f.reason, f.next
	} else if node := r.shared.lease.OtherHolder(); node != "" {
		s.next = "node " + node + " is ordering it; see its problems and its log"
	}
	return s
}

func (r *renewal) maintain(ctx context.Context) {
	for ctx.Err() == nil {
		r.reconcile()
		if c := r.get(); c != nil && !time.Now().Before(r.askAt) {
			r.ask(ctx, c.Leaf)
		}
		if r.untilOrder() > 0 {
			r.shared.lease.StopWaiting()
		} else {
			r.orderWithLease(ctx)
		}
		r.save()
		select {
		case <-time.After(min(max(r.untilOrder(), leaseInterval), wakeInterval)):
		case <-r.shared.changed:
		case <-ctx.Done():
		}
	}
}

func (r *renewal) orderWithLease(ctx context.Context) {
	claimed := r.shared.lease.Claim(ctx)
	if !claimed {
		return
	}
	r.reconcile()
	if r.untilOrder() > 0 { // the previous holder has renewed the certificate
		r.shared.lease.Release()
		return
	}
	r.order(ctx)
}

// reconcile adopts the cluster's certificate or replaces it with this node's, whichever was issued later.
func (r *renewal) reconcile() {
	own, chainAndKey := r.get(), r.shared.certificate()
	if r.seen != nil && bytes.Equal(chainAndKey, r.seen) {
		return
	}
	theirs, err := decode(r.name, chainAndKey)
	switch {
	case err == nil && own != nil && theirs.Leaf.Equal(own.Leaf):
		r.seen = chainAndKey
	case err == nil && (own == nil || issuedLater(theirs.Leaf, own.Leaf)):
		r.replace(theirs, chainAndKey, slices.MaxFunc([]time.Time{theirs.Leaf.NotBefore, r.ordered}, time.Time.Compare))
		r.adopted = true
		r.log.Info("received a TLS certificate from another node", "expires", theirs.Leaf.NotAfter)
	case own != nil && time.Now().Before(own.Leaf.NotAfter) && time.Since(r.published) >= republishInterval:
		r.published = time.Now()
		if chainAndKey, err = encode(own); err == nil {
			err = r.shared.publish(chainAndKey, time.Until(own.Leaf.NotAfter))
		}
		if err != nil {
			r.log.Warn("failed to share the TLS certificate with the other nodes", "err", err)
		}
	}
}

// issuedLater is a total order, so that all nodes settle on one certificate.
func issuedLater(a, b *x509.Certificate) bool {
	return cmp.Or(a.NotBefore.Compare(b.NotBefore), a.NotAfter.Compare(b.NotAfter), bytes.Compare(a.Raw, b.Raw)) > 0
}

// replace serves a new certificate, and forgets the failures that preceded it.
func (r *renewal) replace(c *tls.Certificate, chainAndKey []byte, issued time.Time) {
	r.use(c)
	r.failed.Store(nil)
	r.unreachable, r.refused, r.unsaved = 0, 0, chainAndKey
	r.seen, r.published = nil, time.Time{}
	r.earliest = issued.Add(max(min(lifetime(c.Leaf)/3, maxOrderSpacing), time.Second))
}

func (r *renewal) untilOrder() time.Duration { return max(time.Until(r.due), time.Until(r.earliest)) }

// ask lets the CA move the renewal, for example ahead of a revocation. If it does not answer, the schedule stands.
func (r *renewal) ask(ctx context.Context, leaf *x509.Certificate) {
	r.askAt = time.Now().Add(renewalInfoInterval)
	info, err := r.ca.renewalInfo(ctx, leaf)
	if err != nil {
		r.log.Debug("no renewal information from the CA", "err", err)
		return
	}
	if info.RetryAfter != nil {
		r.askAt = time.Now().Add(min(max(time.Until(*info.RetryAfter), minRenewalInfoInterval), maxCADelay))
	}
	if info.SameWindow(r.info) {
		return // SelectedTime is drawn anew for every response
	}
	r.info, r.due = info, info.SelectedTime
	if latest := leaf.NotAfter.Add(-lifetime(leaf) / expiryFraction); r.due.After(latest) {
		r.due = latest
	}
}

func (r *renewal) order(ctx context.Context) {
	r.earliest = time.Now().Add(minRefusedDelay) // stands if the order panics
	var replaces *x509.Certificate
	if r.info.HasWindow() && !r.adopted && r.refused == 0 { // the CA may have refused the reference to the old certificate
		replaces = r.get().Leaf
	}
	if r.failed.Load() == nil {
		r.log.Info("ordering a TLS certificate by ACME")
	}
	chainAndKey, f := r.ca.order(ctx, r.name, replaces)
	if f != nil {
		if ctx.Err() == nil {
			r.fail(f)
		}
		return
	}
	c, err := decode(r.name, chainAndKey)
	if err != nil {
		r.fail(&failure{reason: "the CA's certificate cannot be used: " + err.Error(), next: "check https.acme_url", counted: true})
		return
	}
	r.adopted, r.ordered = false, time.Now()
	r.replace(c, chainAndKey, r.ordered)
	r.reconcile()
	_ = r.shared.lease.Renew(publishDelay) // a full table must not prevent a renewal
	r.log.Info("obtained a TLS certificate", "issuer", c.Leaf.Issuer.CommonName, "expires", c.Leaf.NotAfter)
}

// fail schedules the next attempt.
func (r *renewal) fail(f *failure) {
	var delay time.Duration
	if f.counted {
		r.refused = min(max(2*r.refused, minRefusedDelay), maxRefusedDelay)
		delay = r.refused
	} else {
		r.unreachable = min(max(2*r.unreachable, minUnreachableDelay), maxUnreachableDelay)
		delay = r.unreachable
	}
	delay = max(delay, min(time.Until(f.retryAfter), maxCADelay))
	r.earliest = time.Now().Add(delay)
	if f.counted && !f.ownAccount || !f.retryAfter.IsZero() {
		_ = r.shared.lease.Renew(delay + leaseSlack)
	} else {
		r.shared.lease.Release() // another node may reach the CA, or have an account that it accepts
	}
	r.log.Warn("failed to obtain a TLS certificate", "err", f.reason, "next", f.next, "retry_in", delay.Round(time.Second))
	r.failed.Store(&failure{reason: "the last order failed (next attempt at " + r.earliest.UTC().Format("15:04 MST") + "): " + f.reason, next: f.next})
}

// save stores a new certificate. After a failure, the certificate is served from memory and the next call retries.
func (r *renewal) save() {
	if r.unsaved == nil {
		return
	}
	if err := r.storage.saveCertificate(r.name, r.unsaved); err != nil {
		r.log.Warn("failed to store the TLS certificate", "err", err, "next", checkDataDir)
		r.failed.Store(&failure{reason: "it could not be stored, so a restart would order another: " + err.Error(), next: checkDataDir})
		return
	}
	r.unsaved = nil
	r.failed.Store(nil)
}
