package https

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/mholt/acmez/v3"
	"github.com/mholt/acmez/v3/acme"
	"google.golang.org/protobuf/types/known/emptypb"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"maille/node/cluster"
	"maille/node/feature"
	"maille/relay/fault"
)

// challengeMethod sets a node's answer to a challenge. The request is the host name, a space and the key authorization
// (RFC 8555 section 8.1).
const challengeMethod answerMethod = "https.Challenge"

// endChallengeMethod takes the same request, and removes the answer unless another order has replaced it.
const endChallengeMethod answerMethod = "https.EndChallenge"

type answerMethod = cluster.Method[*wrapperspb.StringValue, *emptypb.Empty]

// answer is the response to one challenge.
type answer struct {
	keyAuthorization string
	certificate      *tls.Certificate
}

// challengeTimeout is how long an order waits for the other nodes to install an answer.
const challengeTimeout = 5 * time.Second

// challenges holds the answers to pending TLS-ALPN-01 challenges (RFC 8737). It is an acmez.Solver. The CA may connect to
// any node that has the name, so each of them gets the answer before the CA is asked to validate.
type challenges struct {
	deps feature.Deps
	// byName has an entry for each name that this node obtains by ACME. The map does not change after New.
	byName map[string]*atomic.Pointer[answer]
}

// accept lets the node answer challenges for a name.
func (c *challenges) accept(name string) { c.byName[name] = new(atomic.Pointer[answer]) }

func newChallenges(d feature.Deps) *challenges {
	c := &challenges{deps: d, byName: make(map[string]*atomic.Pointer[answer])}
	challengeMethod.Serve(d.Cluster, c.install)
	endChallengeMethod.Serve(d.Cluster, c.remove)
	return c
}

func (c *challenges) Present(ctx context.Context, challenge acme.Challenge) error {
	c.broadcast(ctx, challengeMethod, challenge)
	return nil
}

func (c *challenges) CleanUp(ctx context.Context, challenge acme.Challenge) error {
	c.broadcast(ctx, endChallengeMethod, challenge)
	return nil
}

// broadcast calls all nodes, including this one. A failure does not end the order, because the CA may choose another node.
func (c *challenges) broadcast(ctx context.Context, method answerMethod, challenge acme.Challenge) {
	name := challenge.Identifier.Value
	request := wrapperspb.String(name + " " + challenge.KeyAuthorization)
	ctx, cancel := context.WithTimeout(ctx, challengeTimeout)
	defer cancel()
	var calls sync.WaitGroup
	for _, node := range c.deps.Cluster.Nodes() {
		c.deps.Faults.Unit(fault.Service, nil, "peer", node).Go(&calls, func() {
			_, err := method.Call(ctx, c.deps.Cluster, node, cluster.Scope{}, request)
			if err != nil && !errors.Is(err, cluster.ErrAbsent) && method == challengeMethod {
				c.deps.Log.Info("a node did not receive the ACME challenge", "domain", name, "peer", node, "err", err)
			}
		})
	}
	calls.Wait()
}

func (c *challenges) install(_ context.Context, _ cluster.Scope, q *wrapperspb.StringValue) (*emptypb.Empty, error) {
	name, keyAuthorization, _ := strings.Cut(q.Value, " ")
	slot := c.byName[name]
	if slot == nil {
		return nil, cluster.ErrAbsent
	}
	certificate, err := acmez.TLSALPN01ChallengeCert(acme.Challenge{
		Identifier: acme.Identifier{Type: "dns", Value: name}, KeyAuthorization: keyAuthorization,
	})
	if err != nil {
		return nil, err
	}
	slot.Store(&answer{keyAuthorization, certificate})
	return new(emptypb.Empty), nil
}

func (c *challenges) remove(_ context.Context, _ cluster.Scope, q *wrapperspb.StringValue) (*emptypb.Empty, error) {
	name, keyAuthorization, _ := strings.Cut(q.Value, " ")
	slot := c.byName[name]
	if slot == nil {
		return nil, cluster.ErrAbsent
	}
	if current := slot.Load(); current != nil && current.keyAuthorization == keyAuthorization {
		slot.CompareAndSwap(current, nil)
	}
	return new(emptypb.Empty), nil
}

func (c *challenges) get(name string) (*tls.Certificate, error) {
	if slot := c.byName[name]; slot != nil {
		if answer := slot.Load(); answer != nil {
			return answer.certificate, nil
		}
	}
	return nil, fmt.Errorf("https: no pending challenge for %q", name)
}
