package enroll

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"time"

	"maille/mesh/identity"
)

// Answer holds the data that a new node receives in exchange for its token.
type Answer struct {
	Identity *identity.Identity
	// Address is this machine's IP address as seen by the issuer.
	Address string
	// Settings is the node's configuration, without addresses.
	Settings []byte
}

// Ask redeems a token. dial opens the connection to the issuer.
func Ask(ctx context.Context, dial func(ctx context.Context, network, addr string) (net.Conn, error), t Token) (*Answer, error) {
	key, err := identity.NewRequest()
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, connTimeout)
	defer cancel()
	raw, err := dial(ctx, "tcp", t.Issuer)
	if err != nil {
		return nil, fmt.Errorf("enroll: cannot connect to %s: %w; check that `maille node token` is still running there and that its port is reachable from this machine", t.Issuer, err)
	}
	defer raw.Close()
	if err := raw.SetDeadline(time.Now().Add(connTimeout)); err != nil {
		return nil, err
	}
	c := tls.Client(raw, identity.ToIssuerTLS(alpn, t.Fingerprint))
	if err := c.HandshakeContext(ctx); err != nil {
		if errors.Is(err, identity.ErrNotIssuer) {
			return nil, fmt.Errorf("enroll: %s is not the issuer of this token, so the token was not sent: %w", t.Issuer, err)
		}
		return nil, fmt.Errorf("enroll: %s: %w", t.Issuer, err)
	}
	if err := json.NewEncoder(c).Encode(request{Secret: t.Secret[:], CSR: key.DER}); err != nil {
		return nil, fmt.Errorf("enroll: %s: %w", t.Issuer, err)
	}
	var a response
	if err := json.NewDecoder(io.LimitReader(c, maxResponseSize)).Decode(&a); err != nil {
		return nil, fmt.Errorf("enroll: cannot read the response from %s: %w; create a new token with:  maille node token", t.Issuer, err)
	}
	if a.Refused != "" {
		return nil, fmt.Errorf("enroll: %s: %s", t.Issuer, a.Refused)
	}
	id, err := key.Identity(a.Certificate, a.Authority)
	if err != nil {
		return nil, err
	}
	return &Answer{Identity: id, Address: a.Seen, Settings: a.Settings}, nil
}
