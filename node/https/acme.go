package https

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/mholt/acmez/v3"
	"github.com/mholt/acmez/v3/acme"

	"maille/node/feature"
	"maille/node/util/httpclient"
)

const (
	letsEncrypt = "https://acme-v02.api.letsencrypt.org/directory"
	// requestTimeout limits one request to the CA, and orderTimeout a whole order. Validation normally takes seconds, and
	// the CA gives up on an unreachable port well within this time.
	requestTimeout = 30 * time.Second
	orderTimeout   = 3 * time.Minute
	// pollInterval is how often a pending order is polled if the CA does not say.
	pollInterval = 250 * time.Millisecond
	// maxResponseSize limits a response from the CA, in bytes. The largest is a certificate chain.
	maxResponseSize = 1 << 20
)

// acmeClient obtains certificates from the configured CA (RFC 8555).
type acmeClient struct {
	deps       feature.Deps
	directory  string
	storage    storage
	challenges *challenges
	keyMu      sync.Mutex // guards the account key's file, so that concurrent orders create only one account
}

func newACMEClient(d feature.Deps) *acmeClient {
	directory := cmp.Or(d.Config.HTTPS.ACMEURL, letsEncrypt)
	return &acmeClient{deps: d, directory: directory, storage: storageFor(d.Config.DataDir, directory), challenges: newChallenges(d)}
}

// connect returns a client for one exchange with the CA. Close the transport afterwards.
func (c *acmeClient) connect() (*acme.Client, *transport) {
	client := httpclient.New(httpclient.Options{
		Dial: c.deps.Net.DialContext, Proxy: http.ProxyFromEnvironment, Redirects: httpclient.AnyOrigin,
		Timeout: requestTimeout, HeaderLimit: httpclient.LenientHeaderLimit,
	})
	t := &transport{Transport: client.Transport.(*http.Transport)}
	client.Transport = t
	return &acme.Client{Directory: c.directory, UserAgent: "maille", PollInterval: pollInterval, HTTPClient: client}, t
}

func (c *acmeClient) order(ctx context.Context, name string, replaces *x509.Certificate) ([]byte, *failure) {
	ctx, cancel := context.WithTimeout(ctx, orderTimeout)
	defer cancel()
	client, t := c.connect()
	defer t.CloseIdleConnections()
	account, err := c.localAccount()
	if err != nil {
		return nil, &failure{reason: err.Error(), next: checkDataDir}
	}
	if account, err = c.register(ctx, client, account); err != nil {
		f := c.explain(name, err)
		f.retryAfter, f.ownAccount = t.retryAfter, true
		return nil, f
	}
	chainAndKey, err := c.obtain(ctx, client, account, name, replaces)
	if err != nil {
		f := c.explain(name, err)
		f.retryAfter, f.counted = t.retryAfter, true
		return nil, f
	}
	return chainAndKey, nil
}

func (c *acmeClient) localAccount() (account acme.Account, err error) {
	c.keyMu.Lock()
	defer c.keyMu.Unlock()
	if email := c.deps.Config.HTTPS.Email; email != "" {
		account.Contact = []string{"mailto:" + email}
	}
	account.TermsOfServiceAgreed = true
	account.PrivateKey, err = c.storage.accountKey()
	return account, err
}

// register creates the account, or finds it by its key (RFC 8555 section 7.3.1) and updates its contact address.
func (c *acmeClient) register(ctx context.Context, client *acme.Client, local acme.Account) (acme.Account, error) {
	contact := slices.Clone(local.Contact) // the response is decoded into the same slice
	account, err := client.NewAccount(ctx, local)
	if err != nil || len(contact) == 0 || slices.Equal(account.Contact, contact) {
		return account, err
	}
	if _, err := client.UpdateAccount(ctx, acme.Account{Contact: contact, Location: account.Location, PrivateKey: account.PrivateKey}); err != nil {
		c.deps.Log.Warn("failed to update the contact address of the ACME account; check https.email", "err", err)
	}
	return account, nil
}

func (c *acmeClient) obtain(ctx context.Context, client *acme.Client, account acme.Account, name string, replaces *x509.Certificate) ([]byte, error) {
	key, encodedKey, err := newKey()
	if err != nil {
		return nil, err
	}
	csr, err := acmez.NewCSR(key, []string{name})
	if err != nil {
		return nil, err
	}
	order, err := acmez.OrderParametersFromCSR(account, csr)
	if err != nil {
		return nil, err
	}
	order.Replaces = replaces
	solving := acmez.Client{Client: client, ChallengeSolvers: map[string]acmez.Solver{acme.ChallengeTypeTLSALPN01: c.challenges}}
	chains, err := solving.ObtainCertificate(ctx, order)
	if err != nil {
		return nil, err
	}
	if len(chains) == 0 {
		return nil, errors.New("the CA returned no certificate")
	}
	return slices.Concat(chains[0].ChainPEM, []byte("\n"), encodedKey), nil
}

func (c *acmeClient) renewalInfo(ctx context.Context, leaf *x509.Certificate) (acme.RenewalInfo, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	client, t := c.connect()
	defer t.CloseIdleConnections()
	return client.GetRenewalInfo(ctx, leaf)
}

const checkDataDir = "make sure that the node can write to data_dir, and that the disk is not full"

// explain turns an error from acmez into a reason and advice for the operator.
func (c *acmeClient) explain(name string, err error) *failure {
	problem, refused := errors.AsType[acme.Problem](err)
	if !refused {
		f := &failure{reason: err.Error(), next: "make sure that the node can reach " + c.directory + " (https.acme_url), directly or through HTTPS_PROXY"}
		if _, untrusted := errors.AsType[*tls.CertificateVerificationError](err); untrusted {
			f.next = "check the clock; for a private CA, add its root certificate to the system's trust store or name it in SSL_CERT_FILE, and restart the node"
		}
		return f
	}
	f := &failure{reason: "the CA answered: " + problem.Error(), counted: problem.Status < http.StatusInternalServerError}
	switch problem.Type {
	case acme.ProblemTypeDNS, acme.ProblemTypeConnection, acme.ProblemTypeTLS, acme.ProblemTypeUnauthorized:
		f.next = fmt.Sprintf("make sure that every A and AAAA record of %s points to a running node that has this name, and that the CA can reach TCP port 443 there with no TLS proxy in between", name)
		if port := c.deps.Config.HTTPS.Port; port != 443 {
			f.next += fmt.Sprintf(", forwarded to https.port (%d)", port)
		}
		f.next += "; restart the node to retry immediately"
	case acme.ProblemTypeRateLimited:
		f.next = "wait for the CA's rate limit to reset, and keep data_dir across restarts so that certificates are reused"
	default:
		f.next = "check https.domain, https.email and https.acme_url, or set https.cert and https.key to use a certificate from elsewhere"
	}
	return f
}

// transport limits the size of responses, and records when an overloaded or rate-limiting CA wants to be asked again,
// which acmez does not report. acmez sends one request at a time.
type transport struct {
	*http.Transport
	retryAfter time.Time
}

func (t *transport) RoundTrip(r *http.Request) (*http.Response, error) {
	response, err := t.Transport.RoundTrip(r)
	if err != nil {
		return nil, err
	}
	response.Body = http.MaxBytesReader(nil, response.Body, maxResponseSize)
	if response.StatusCode == http.StatusTooManyRequests || response.StatusCode == http.StatusServiceUnavailable {
		value := response.Header.Get("Retry-After")
		if seconds, err := strconv.ParseInt(value, 10, 32); err == nil {
			t.retryAfter = time.Now().Add(time.Duration(seconds) * time.Second)
		} else if at, err := http.ParseTime(value); err == nil {
			t.retryAfter = at
		}
	}
	return response, nil
}
