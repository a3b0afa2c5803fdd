package https

import (
	"context"
	"crypto/x509"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/mholt/acmez/v3/acme"

	"maille/node/feature"
	"maille/node/https/certificate/certtest"
	"maille/node/store"
	"maille/node/store/storetest"
)

// fakeCA issues certificates for 90 days.
type fakeCA struct {
	t       *testing.T
	start   time.Time
	fail    func(elapsed time.Duration) *failure
	renewAt func(leaf *x509.Certificate) time.Time // nil if the CA has no renewal information
	orders  []string                               // the time of each order, marked if it replaces a certificate
}

func (c *fakeCA) order(_ context.Context, name string, replaces *x509.Certificate) ([]byte, *failure) {
	elapsed := time.Since(c.start).Truncate(time.Second) // taking the lease adds a Raft commit
	if c.orders = append(c.orders, elapsed.String()); replaces != nil {
		c.orders[len(c.orders)-1] += "*"
	}
	if c.fail != nil {
		if f := c.fail(elapsed); f != nil {
			return nil, f
		}
	}
	return certtest.PEM(c.t, 90*day, name), nil
}

func (c *fakeCA) renewalInfo(_ context.Context, leaf *x509.Certificate) (info acme.RenewalInfo, err error) {
	if c.renewAt == nil {
		return info, acme.ErrUnsupported
	}
	info.SelectedTime = c.renewAt(leaf)
	info.SuggestedWindow.Start, info.SuggestedWindow.End = info.SelectedTime, info.SelectedTime.Add(time.Hour)
	return info, nil
}

// run starts a node's renewal on a directory, and stops it after d.
func (c *fakeCA) run(dir string, d time.Duration) *renewal {
	if c.start.IsZero() {
		c.start = time.Now()
	}
	ctx, cancel := context.WithTimeout(c.t.Context(), d)
	defer cancel()
	// The store is not started, because its sweeps would take seconds of CPU time over these months.
	n := storetest.Network(c.t).Add("node")
	entries, err := store.Open(store.Config{Cluster: n.Cluster, Raft: n, Path: filepath.Join(c.t.TempDir(), "journal"), Log: discard})
	check(c.t, err)
	defer entries.Close()
	n.Start()
	r := newRenewal(domain, c, storage(dir), openTables(feature.Deps{Cluster: n.Cluster, Raft: n, Store: entries}), discard)
	r.maintain(ctx)
	return r
}

func TestSchedule(t *testing.T) {
	between := func(from, to time.Duration, f failure) func(time.Duration) *failure {
		return func(elapsed time.Duration) *failure {
			if elapsed >= from && elapsed < to {
				return &f
			}
			return nil
		}
	}
	after := func(d time.Duration) func(*x509.Certificate) time.Time {
		return func(leaf *x509.Certificate) time.Time { return leaf.NotBefore.Add(d) }
	}
	refused := failure{reason: "no DNS record", counted: true}
	epoch := time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC) // where synctest starts
	for name, c := range map[string]struct {
		ca              fakeCA
		run             time.Duration
		orders, problem string
	}{
		"renews at two thirds": {fakeCA{}, 130 * day, "0s 1440h0m0s 2880h0m0s", ""},
		"CA is down at first":  {fakeCA{fail: between(0, 10*time.Second, failure{})}, day, "0s 1s 3s 7s 15s", ""},
		"five failures per hour": {
			fakeCA{fail: between(0, day, refused)},
			3 * time.Hour, "0s 2m0s 6m0s 14m0s 30m0s 1h2m0s 2h2m0s",
			"has not been obtained yet; the last order failed (next attempt at 03:02 UTC): no DNS record",
		},
		"Retry-After":       {fakeCA{fail: between(0, 1, failure{retryAfter: epoch.Add(3 * time.Hour)})}, day, "0s 3h0m0s", ""},
		"huge Retry-After":  {fakeCA{fail: between(0, 1, failure{retryAfter: epoch.Add(900 * day)})}, 2 * day, "0s 24h0m0s", ""},
		"renewal fails":     {fakeCA{fail: between(1, 90*day, refused)}, 60*day + time.Minute, "0s 1440h0m0s", "is valid until 2000-03-31"},
		"CA renews early":   {fakeCA{renewAt: after(10 * day)}, 15 * day, "0s 240h0m0s*", ""},
		"CA renews late":    {fakeCA{renewAt: after(100 * day)}, 80 * day, "0s 1800h0m0s*", ""},
		"always due":        {fakeCA{renewAt: after(-day)}, 50 * time.Hour, "0s 24h0m0s* 48h0m0s*", ""},
		"replacing refused": {fakeCA{renewAt: after(10 * day), fail: between(1, 10*day+1, refused)}, 11 * day, "0s 240h0m0s* 240h2m0s", ""},
	} {
		synctest.Test(t, func(t *testing.T) {
			c.ca.t = t
			r := c.ca.run(t.TempDir(), c.run)
			if got := strings.Join(c.ca.orders, " "); got != c.orders {
				t.Errorf("%s: orders at %s, want %s", name, got, c.orders)
			}
			(&Service{all: []provider{r}}).wantProblem(t, c.problem)
		})
	}
}

// impatientCA sends renewal information with Retry-After: 0.
type impatientCA struct{ issuer }

func (impatientCA) renewalInfo(context.Context, *x509.Certificate) (acme.RenewalInfo, error) {
	return acme.RenewalInfo{RetryAfter: new(time.Now())}, nil
}

// A node that waits for the lease wakes every second, and must not ask the CA each time.
func TestRenewalInfoIsPaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &renewal{ca: impatientCA{}}
		r.ask(t.Context(), new(x509.Certificate))
		if wait := time.Until(r.askAt); wait < time.Minute {
			t.Errorf("the next request is due in %v", wait)
		}
	})
}

func TestStorageFailures(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ca, dir := &fakeCA{t: t}, t.TempDir()
		file := filepath.Join(dir, domain+".pem")
		check(t, os.WriteFile(file, []byte("damaged"), 0o600))
		ca.run(dir, time.Hour)
		ca.run(dir, time.Hour)
		unwritable := ca.run(filepath.Join(file, "below"), time.Hour)
		(&Service{all: []provider{unwritable}}).wantProblem(t, "could not be stored")
		if got := fmt.Sprint(ca.orders); got != "[0s 2h0m0s]" || unwritable.get() == nil {
			t.Errorf("orders at %s", got)
		}
	})
}
