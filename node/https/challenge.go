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
// (RFC 8555 section 8.1). An empty key authorization removes the answer.
const challengeMethod cluster.Method[*wrapperspb.StringValue, *emptypb.Empty] = "https.Challenge"

// challengeTimeout is how long an order waits for the other nodes to install an answer.
const challengeTimeout = 5 * time.Second

// challenges holds the answers to pending TLS-ALPN-01 challenges (RFC 8737). It is an acmez.Solver. The CA may connect to
// any node that has the name, so each of them gets the answer before the CA is asked to validate.
type challenges struct {
	deps feature.Deps
	// byName has an entry for each name that this node obtains by ACME. The map does not change after New.
	byName map[string]*atomic.Pointer[tls.Certificate]
}

// accept lets the node answer challenges for a name.
func (c *challenges) accept(name string) { c.byName[name] = new(atomic.Pointer[tls.Certificate]) }

func newChallenges(d feature.Deps) *challenges {
	c := &challenges{deps: d, byName: make(map[string]*atomic.Pointer[tls.Certificate])}
	challengeMethod.Serve(d.Cluster, c.install)
	return c
}

func (c *challenges) Present(ctx context.Context, challenge acme.Challenge) error {
	c.broadcast(ctx, challenge.Identifier.Value, challenge.KeyAuthorization)
	return nil
}

func (c *challenges) CleanUp(ctx context.Context, challenge acme.Challenge) error {
	c.broadcast(ctx, challenge.Identifier.Value, "")
	return nil
}

// broadcast calls all nodes, including this one. A failure does not end the order, because the CA may choose another node.
func (c *challenges) broadcast(ctx context.Context, name, keyAuthorization string) {
	ctx, cancel := context.WithTimeout(ctx, challengeTimeout)
	defer cancel()
	var calls sync.WaitGroup
	for _, node := range c.deps.Cluster.Nodes() {
		c.deps.Faults.Unit(fault.Service, nil, "peer", node).Go(&calls, func() {
			_, err := challengeMethod.Call(ctx, c.deps.Cluster, node, cluster.Scope{}, wrapperspb.String(name+" "+keyAuthorization))
			if err != nil && !errors.Is(err, cluster.ErrAbsent) && keyAuthorization != "" {
				c.deps.Log.Info("a node did not receive the ACME challenge", "domain", name, "peer", node, "err", err)
			}
		})
	}
	calls.Wait()
}

func (c *challenges) install(_ context.Context, _ cluster.Scope, request *wrapperspb.StringValue) (_ *emptypb.Empty, err error) {
	name, keyAuthorization, _ := strings.Cut(request.Value, " ")
	slot := c.byName[name]
	if slot == nil {
		return nil, cluster.ErrAbsent
	}
	var answer *tls.Certificate
	if keyAuthorization != "" {
		answer, err = acmez.TLSALPN01ChallengeCert(acme.Challenge{Identifier: acme.Identifier{Type: "dns", Value: name}, KeyAuthorization: keyAuthorization})
	}
	slot.Store(answer)
	return new(emptypb.Empty), err
}

func (c *challenges) get(name string) (*tls.Certificate, error) {
	if slot := c.byName[name]; slot != nil {
		if answer := slot.Load(); answer != nil {
			return answer, nil
		}
	}
	return nil, fmt.Errorf("https: no pending challenge for %q", name)
}
