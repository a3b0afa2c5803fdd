package loadtest

import (
	"context"
	"crypto/ed25519"
	"crypto/pbkdf2"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/big"
	"net"
	"os"
	"os/exec"
	"sync"
	"time"
)

// SecretVariable names the environment variable that holds the secret shared by remote agents and the machine that
// starts a run.
const SecretVariable = "MAILLE_BENCH_SECRET"

const (
	minSecret = 16
	// rounds is the PBKDF2 iteration count, which slows down guessing the secret from the public key (OWASP's
	// recommendation for SHA-256).
	rounds = 600_000
	// handshakeTimeout limits the connection setup that precedes sending the plan.
	handshakeTimeout = 10 * time.Second
	// maxRuns is the number of plans that an agent runs concurrently: one for each region of a run.
	maxRuns = maxRegions
)

var errSecretMismatch = errors.New("the peer uses a different " + SecretVariable)

// secretTLS returns a TLS configuration with which both sides prove that they know the secret. Both derive the same key
// from it and accept no other key.
func secretTLS(secret string) (*tls.Config, error) {
	if len(secret) < minSecret {
		return nil, fmt.Errorf("%s must be at least %d characters long and the same on all machines; generate one with:  head -c 16 /dev/urandom | base64", SecretVariable, minSecret)
	}
	seed, err := pbkdf2.Key(sha256.New, secret, []byte("maille bench agent"), rounds, ed25519.SeedSize)
	if err != nil {
		return nil, err
	}
	key := ed25519.NewKeyFromSeed(seed)
	template := &x509.Certificate{SerialNumber: big.NewInt(1), NotAfter: time.Now().AddDate(10, 0, 0)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		return nil, err
	}
	return &tls.Config{
		MinVersion: tls.VersionTLS13, Certificates: []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: key}},
		ClientAuth: tls.RequireAnyClientCert, SessionTicketsDisabled: true,
		InsecureSkipVerify: true, // VerifyConnection checks the peer's key instead
		VerifyConnection: func(cs tls.ConnectionState) error {
			if len(cs.PeerCertificates) == 0 || !key.Public().(ed25519.PublicKey).Equal(cs.PeerCertificates[0].PublicKey) {
				return errSecretMismatch
			}
			return nil
		},
	}, nil
}

// Listen accepts plans from other machines until ctx is done, and runs each one in its own process.
func Listen(ctx context.Context, l net.Listener, binary, secret string) error {
	conf, err := secretTLS(secret)
	if err != nil {
		return err
	}
	defer context.AfterFunc(ctx, func() { _ = l.Close() })()
	var wg sync.WaitGroup
	defer wg.Wait()
	slots := make(chan struct{}, maxRuns)
	for {
		c, err := l.Accept()
		if ctx.Err() != nil {
			return nil
		}
		if err != nil {
			return err
		}
		select {
		case slots <- struct{}{}:
			wg.Go(func() {
				defer func() { <-slots }()
				serveRun(ctx, tls.Server(c, conf), binary)
			})
		default:
			_ = c.Close()
		}
	}
}

// serveRun starts an agent process that reads its plan from the connection and writes its measurements back.
func serveRun(ctx context.Context, c *tls.Conn, binary string) {
	defer c.Close()
	handshakeCtx, cancel := context.WithTimeout(ctx, handshakeTimeout)
	defer cancel()
	if err := c.HandshakeContext(handshakeCtx); err != nil {
		return // not authenticated; the peer reports the error
	}
	defer context.AfterFunc(ctx, func() { _ = c.Close() })()
	cmd := exec.Command(binary, "bench", "agent")
	cmd.Stdout, cmd.Stderr = c, os.Stderr
	in, err := cmd.StdinPipe()
	if err != nil {
		return
	}
	setProcessGroup(cmd)
	if err := cmd.Start(); err != nil {
		_ = json.NewEncoder(c).Encode(message{Error: err.Error()})
		return
	}
	copied := make(chan struct{})
	go func() { // returns when the peer stops sending, or when c is closed below
		_, _ = io.Copy(in, c)
		_ = in.Close() // makes the process stop
		close(copied)
	}()
	_ = cmd.Wait() // the agent's output is more informative than its exit code
	_ = c.Close()
	<-copied
}

// callAgent sends a plan to an agent on another machine.
func callAgent(ctx context.Context, addr, secret, name string, o order) (*agent, error) {
	conf, err := secretTLS(secret)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, handshakeTimeout)
	defer cancel()
	c, err := (&tls.Dialer{Config: conf}).DialContext(ctx, "tcp", addr)
	if errors.Is(err, errSecretMismatch) {
		return nil, fmt.Errorf("agent at %s: %w", addr, err)
	}
	if err != nil {
		return nil, fmt.Errorf("agent at %s: %w; start it on that machine with:  maille bench agent --listen %s", addr, err, addr)
	}
	if err := json.NewEncoder(c).Encode(o); err != nil {
		_ = c.Close()
		return nil, fmt.Errorf("agent at %s: %w", addr, err)
	}
	kill := func() { _ = c.Close() }
	return &agent{name: name, in: halfClosed{c.(*tls.Conn)}, out: newOutput(c), kill: kill, wait: c.Close}, nil
}

// halfClosed closes only the write side of a connection, so that the agent can still send its result.
type halfClosed struct{ *tls.Conn }

func (h halfClosed) Close() error { return h.CloseWrite() }
