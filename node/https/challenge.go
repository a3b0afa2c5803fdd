package https

import (
	"context"
	"crypto/tls"
	"fmt"
	"sync"

	"github.com/mholt/acmez/v3"
	"github.com/mholt/acmez/v3/acme"
)

// challenges holds the answers to pending TLS-ALPN-01 challenges (RFC 8737). It is an acmez.Solver.
type challenges struct {
	byName sync.Map // *tls.Certificate by host name
}

func (c *challenges) Present(_ context.Context, challenge acme.Challenge) error {
	answer, err := acmez.TLSALPN01ChallengeCert(challenge)
	if err == nil {
		c.byName.Store(challenge.Identifier.Value, answer)
	}
	return err
}

func (c *challenges) CleanUp(_ context.Context, challenge acme.Challenge) error {
	c.byName.Delete(challenge.Identifier.Value)
	return nil
}

func (c *challenges) get(name string) (*tls.Certificate, error) {
	if answer, ok := c.byName.Load(name); ok {
		return answer.(*tls.Certificate), nil
	}
	return nil, fmt.Errorf("https: no pending challenge for %q", name)
}
