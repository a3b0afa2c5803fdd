package register

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"log/slog"
	"net/netip"
	"net/url"
	"time"

	"github.com/emiago/sipgo/sip"

	"maille/node/cluster"
	"maille/node/config"
	"maille/node/store"
)

const (
	// lineParameter is the Contact's URI parameter that tells the lines of one registrar apart.
	lineParameter = "line"
	// maxLines and maxClaimsSize are far above what a configuration file holds. A line takes two entries.
	maxLines      = 1000
	maxClaimsSize = 1 << 20
)

var leaseKind = store.LeaseKind{
	Kind: store.Kind{
		Name: "registered SIP lines", Prefix: "sip/line/", MaxEntries: maxLines, MaxBytes: maxClaimsSize,
		Operator: true, Life: 90 * time.Second,
	},
	Guard: "sip-line",
	// The first nodes of a large cluster may not have the trunk.
	Takeover:   cluster.Takeover{Stagger: 500 * time.Millisecond, MaxTurn: 8},
	Candidates: (*cluster.Cluster).ServingNodes,
}

// NewLeases registers the table that names each line's holder, by address of record.
func NewLeases(s *store.Store) *store.Leases { return store.NewLeases(s, leaseKind) }

// Config holds the dependencies of a Line.
type Config struct {
	Account   config.SIPRegistration
	Local     netip.AddrPort // where this node accepts calls over the account's transport
	Transport Transport
	Leases    *store.Leases
	Node      string // this node's name
	// Serving reports whether this node accepts calls. A node that does not hands the line over.
	Serving func() bool
	Log     *slog.Logger
}

// Line is one node's part in keeping a line registered. It is safe for concurrent use.
type Line struct {
	cfg    Config
	lease  *store.Lease
	client *client
}

// New returns a Line that does nothing until Run is called.
func New(c Config) *Line {
	key := c.Account.String()
	// The ID survives a restart, so that the node then refreshes its binding instead of adding one.
	id := sha256.Sum256([]byte(c.Node + " " + key))
	client := newClient(c.Account, hex.EncodeToString(id[:6]), c.Local, c.Transport, c.Log)
	return &Line{cfg: c, lease: c.Leases.For(key), client: client}
}

// Status returns the line's state on this node. It has no Failure while another node holds the line.
func (l *Line) Status() Status {
	s := l.client.status()
	if l.lease.OtherHolder() != "" {
		s.Failure = nil
	}
	return s
}

// IsContact reports whether the Request-URI of a call is the line's Contact. Some registrars drop its parameters.
func (l *Line) IsContact(uri sip.Uri) bool {
	if id, ok := uri.UriParams.Get(lineParameter); ok {
		return id == l.client.id
	}
	return l.IsAccount(uri)
}

// IsAccount reports whether the user part of uri is the line's user name.
func (l *Line) IsAccount(uri sip.Uri) bool {
	user, _ := url.PathUnescape(uri.User)
	return user == l.cfg.Account.Username
}

// Run keeps the line registered whenever this node holds its lease. When ctx is done, it unregisters.
func (l *Line) Run(ctx context.Context) {
	l.lease.Keep(ctx, store.Job{
		Name: "SIP registration", Willing: l.willing, Run: l.client.run, Reconcile: l.client.reconcile,
	})
}

// willing lets the other nodes try while this one cannot reach the registrar. A node whose password is rejected keeps
// the line, or every node would send that password.
func (l *Line) willing() bool {
	status := l.client.status()
	unreachable := status.Failure != nil && status.Failure.Cause == Unreachable && !status.Registered
	backingOff := unreachable && time.Now().Before(status.RetryAt)
	return l.cfg.Serving() && !backingOff
}
