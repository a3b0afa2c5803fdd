package enroll

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"strings"
	"sync"
	"time"

	"maille/mesh/identity"
	"maille/relay/fault"
	"maille/relay/leaky"
)

const (
	// MaxTTL is the maximum lifetime of a token.
	MaxTTL = 7 * 24 * time.Hour
	// maxConns limits concurrent connections. An operator enrols only a few nodes at a time.
	maxConns = 16
	// Failed attempts are rate-limited per IP address, to a burst of failureBurst and then one per second. An attacker
	// who exhausts this limit does not prevent nodes at other addresses from joining.
	failureBurst = 10
	// maxTrackedAddrs is the maximum number of addresses that are tracked.
	maxTrackedAddrs = 1024
)

// Issuer creates single-use tokens and redeems them. Tokens become invalid when the process exits.
type Issuer struct {
	CA *identity.CA
	// Joined is called for each node that was issued a certificate, with the node's source IP address.
	Joined func(name, addr string)
	Log    *slog.Logger

	mu       sync.Mutex // guards the fields below
	grants   []*grant
	failures leaky.Keyed // failed attempts, by IP address
}

// grant describes what a token's holder is entitled to.
type grant struct {
	hash         [sha256.Size]byte // hash of the secret
	name, region string
	settings     []byte
	expires      time.Time
}

// NewIssuer returns an issuer with no tokens.
func NewIssuer(ca *identity.CA, log *slog.Logger) *Issuer {
	return &Issuer{CA: ca, Log: log, failures: leaky.Keyed{Rate: 1, Burst: failureBurst, MaxKeys: maxTrackedAddrs}}
}

// Allow creates a token that entitles a new node to a certificate with the given name and region, and to the given
// settings. addr is the host:port at which the node can reach this issuer.
func (i *Issuer) Allow(addr, name, region string, settings []byte, ttl time.Duration) (Token, error) {
	if err := identity.ValidName(name); err != nil {
		return Token{}, err
	}
	if ttl <= 0 || ttl > MaxTTL {
		return Token{}, fmt.Errorf("enroll: token lifetime must be positive and at most %v, got %v", MaxTTL, ttl)
	}
	t := Token{Issuer: addr, Fingerprint: i.CA.Fingerprint()}
	if _, err := rand.Read(t.Secret[:]); err != nil {
		return Token{}, err
	}
	if _, err := ParseToken(t.String()); err != nil {
		return Token{}, fmt.Errorf("enroll: %q is not host:port", addr)
	}
	i.mu.Lock()
	defer i.mu.Unlock()
	i.grants = append(i.grants, &grant{hash: sha256.Sum256(t.Secret[:]), name: name, region: region, settings: settings, expires: time.Now().Add(ttl)})
	return t, nil
}

// take removes and returns the grant for a secret, so that it cannot be used again. from is the sender's IP address.
func (i *Issuer) take(secret []byte, from string) (*grant, error) {
	hash := sha256.Sum256(secret)
	i.mu.Lock()
	defer i.mu.Unlock()
	if i.failures.Exhausted(from, time.Now()) {
		return nil, errTooMany
	}
	found := -1
	for n, g := range i.grants { // compare all grants to avoid a timing side channel
		if subtle.ConstantTimeCompare(g.hash[:], hash[:]) == 1 {
			found = n
		}
	}
	if found < 0 || !time.Now().Before(i.grants[found].expires) {
		i.failures.Take(from, time.Now())
		return nil, errUnknown
	}
	g := i.grants[found]
	i.grants = append(i.grants[:found:found], i.grants[found+1:]...)
	return g, nil
}

// unused returns the node names of the unredeemed tokens, and the time at which the last of them expires.
func (i *Issuer) unused() (names []string, until time.Time) {
	i.mu.Lock()
	defer i.mu.Unlock()
	for _, g := range i.grants {
		names = append(names, g.name)
		if g.expires.After(until) {
			until = g.expires
		}
	}
	return names, until
}

// ExpiredError lists the nodes whose tokens expired before they joined.
type ExpiredError struct{ Names []string }

func (e *ExpiredError) Error() string {
	return fmt.Sprintf("enroll: the tokens for %s expired before they were used", strings.Join(e.Names, ", "))
}

// Serve redeems the tokens created by Allow. It returns nil when all have been used, an *ExpiredError when the last one
// has expired, or ctx's error when ctx is done. It closes l.
func (i *Issuer) Serve(ctx context.Context, l net.Listener) error {
	_, until := i.unused()
	conf, err := i.CA.IssuerTLS(alpn, time.Until(until)+connTimeout)
	if err != nil {
		return errors.Join(err, l.Close())
	}
	open, end := context.WithDeadline(ctx, until)
	defer end()
	var wg sync.WaitGroup
	defer wg.Wait()
	defer context.AfterFunc(open, func() { _ = l.Close() })()
	slots := make(chan struct{}, maxConns)
	for {
		c, err := l.Accept()
		switch names, _ := i.unused(); {
		case err == nil:
		case len(names) == 0:
			return nil
		case ctx.Err() != nil:
			return ctx.Err()
		case open.Err() != nil:
			return &ExpiredError{names}
		default:
			return err
		}
		select {
		case slots <- struct{}{}:
		default:
			_ = c.Close()
			continue
		}
		fault.Critical(&wg, func() {
			defer func() { <-slots }()
			defer c.Close()
			if err := i.handle(ctx, tls.Server(c, conf)); err != nil {
				i.Log.Warn("rejected a join request", "from", c.RemoteAddr().String(), "err", err)
			}
			if names, _ := i.unused(); len(names) == 0 {
				end()
			}
		})
	}
}

// handle reads one request and responds to it.
func (i *Issuer) handle(ctx context.Context, c *tls.Conn) error {
	if err := c.SetDeadline(time.Now().Add(connTimeout)); err != nil {
		return err
	}
	if err := c.HandshakeContext(ctx); err != nil {
		return err
	}
	var req request
	if err := json.NewDecoder(io.LimitReader(c, maxRequestSize)).Decode(&req); err != nil {
		return fmt.Errorf("enroll: request: %w", err)
	}
	host, _, err := net.SplitHostPort(c.RemoteAddr().String())
	if err != nil {
		return err
	}
	out, g, refused := i.redeem(req, host)
	out.Seen = host
	if refused != nil {
		out = response{Refused: refused.Error()}
	}
	if err := errors.Join(json.NewEncoder(c).Encode(out), c.CloseWrite()); err != nil {
		return err
	}
	if refused == nil && i.Joined != nil {
		i.Joined(g.name, host)
	}
	return refused
}

var (
	errTooMany = errors.New("too many invalid tokens; wait ten seconds and run the command again")
	errUnknown = errors.New("the token was already used, has expired, or is from another issuer; create a new one with:  maille node token")
)

func (i *Issuer) redeem(req request, from string) (response, *grant, error) {
	g, err := i.take(req.Secret, from)
	if err != nil {
		return response{}, nil, err
	}
	cert, err := i.CA.SignRequest(req.CSR, identity.CertSpec{Name: g.name, Region: g.region})
	if err != nil {
		return response{}, nil, err
	}
	return response{Certificate: cert, Authority: i.CA.Certificate(), Settings: g.settings}, g, nil
}
