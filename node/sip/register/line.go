package register

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"log/slog"
	"net/netip"
	"net/url"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/emiago/sipgo/sip"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"maille/mesh/view"
	"maille/node/cluster"
	"maille/node/config"
	"maille/node/store"
	"maille/node/util/pause"
	"maille/relay/fault"
)

const (
	// lineParameter is the Contact's URI parameter that tells the lines of one registrar apart.
	lineParameter = "line"
	// electionInterval is how often a node checks who holds a line. The check only reads local state.
	electionInterval = turnInterval / 2
	// startTimeout is how long a starting node waits for a quorum, from which it learns the current holder. After that it
	// assumes that there is none, because calls do not need a quorum.
	startTimeout = 10 * time.Second
	// maxLines and maxClaimsSize are far above what a configuration file holds.
	maxLines      = 1000
	maxClaimsSize = 1 << 20
)

var claimKind = store.Kind{
	Name: "registered SIP lines", Prefix: "sip/line/", MaxEntries: maxLines, MaxBytes: maxClaimsSize, Operator: true, Life: claimTTL,
}

// Claims holds the name of each line's holder, by address of record.
type Claims = store.Table[*wrapperspb.StringValue]

// NewClaims registers the table of claims.
func NewClaims(s *store.Store) *Claims {
	return store.NewTable[*wrapperspb.StringValue](s, claimKind, nil)
}

// Config holds the dependencies of a Line.
type Config struct {
	Account   config.SIPRegistration
	Local     netip.AddrPort // where this node accepts calls over the account's transport
	Transport Transport
	Claims    *Claims
	Cluster   *cluster.Cluster
	Quorum    func() bool
	// Serving reports whether this node accepts calls. A node that does not hands the line over.
	Serving func() bool
	Faults  *fault.Monitor
	Log     *slog.Logger
}

// Line is one node's part in keeping a line registered. It is safe for concurrent use.
type Line struct {
	cfg     Config
	key     string // in Claims
	client  *client
	standby atomic.Bool // another node holds the line
}

// New returns a Line that does nothing until Run is called.
func New(c Config) *Line {
	key := c.Account.String()
	// The ID survives a restart, so that the node then refreshes its binding instead of adding one.
	id := sha256.Sum256([]byte(c.Cluster.Self() + " " + key))
	return &Line{cfg: c, key: key, client: newClient(c.Account, hex.EncodeToString(id[:6]), c.Local, c.Transport, c.Log)}
}

// Status returns the line's state on this node. It has no Failure while another node holds the line.
func (l *Line) Status() Status {
	s := l.client.status()
	if l.standby.Load() {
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

// Run takes part in the line's election until ctx is done. It then unregisters, and releases the line to the other nodes.
func (l *Line) Run(ctx context.Context) {
	for start := time.Now(); !l.cfg.Quorum() && time.Since(start) < startTimeout; {
		if !pause.For(ctx, electionInterval) {
			return
		}
	}
	var stopClient func() // nil while the client is not running
	e := election{self: l.cfg.Cluster.Self()}
	act := func(d decision) {
		switch {
		case d.register && stopClient == nil:
			stopClient = l.startClient(ctx)
		case !d.register && stopClient != nil:
			stopClient()
			stopClient = nil
		}
		if d.release && l.holder() == e.self { // another node may have claimed the line during the unregistration
			l.cfg.Claims.Delete(l.key)
		}
	}
	defer act(decision{release: true})
	for pause.For(ctx, electionInterval) {
		s := l.situation()
		l.standby.Store(s.holder != "" && s.holder != e.self)
		d := e.decide(s, time.Now())
		act(d)
		if !d.claim {
			continue
		}
		if err := l.cfg.Claims.Put(l.key, wrapperspb.String(e.self)); err != nil {
			l.cfg.Log.Error("cannot claim SIP line; see `maille status` for the store's quotas", "err", err)
			pause.For(ctx, renewInterval)
		}
	}
}

func (l *Line) startClient(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var done sync.WaitGroup
	l.cfg.Faults.Loop(ctx, &done, "SIP registration", func() { l.client.run(ctx) })
	return func() {
		cancel()
		done.Wait()
	}
}

// holder returns the node that has the claim, if it is alive.
func (l *Line) holder() string {
	if claim, ok := l.cfg.Claims.Get(l.key); ok && l.cfg.Cluster.Alive(claim.Value) {
		return claim.Value
	}
	return ""
}

func (l *Line) situation() situation {
	status := l.client.status()
	// A node that cannot reach the registrar lets the others try during its backoff. A node whose password is rejected
	// keeps the line, or every node would send that password.
	cutOff := status.Failure != nil && status.Failure.Cause == Unreachable && !status.Registered && time.Now().Before(status.RetryAt)
	s := situation{holder: l.holder(), willing: l.cfg.Serving() && !cutOff}
	if s.holder == "" {
		var serving []string
		for _, n := range l.cfg.Cluster.Members().Nodes {
			if n.State == view.Serving {
				serving = append(serving, n.Name)
			}
		}
		s.turn, _ = slices.BinarySearch(l.cfg.Cluster.Succession(serving), l.cfg.Cluster.Self())
	}
	return s
}
