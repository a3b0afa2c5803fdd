package loadtest

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"io"
	"net"
	"os"
	"strings"
	"testing"

	"maille/bench/load"
)

const secret = "sixteen-letters-"

// listen starts a remote agent that runs each plan in a copy of the test binary.
func listen(t *testing.T, secret string) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- Listen(ctx, l, os.Args[0], secret) }()
	t.Cleanup(func() {
		cancel()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
	return l.Addr().String()
}

func TestRemoteAgent(t *testing.T) {
	addr := listen(t, secret)
	a, err := callAgent(t.Context(), addr, secret, "lyon", order{Plan: load.Plan{Seed: 42}})
	if err != nil {
		t.Fatal(err)
	}
	if r, err := a.read(nil); err != nil || r.Seed != 42 {
		t.Errorf("%+v, %v; want the result of the seed 42", r, err)
	}
}

func TestAgentsNeedTheSecret(t *testing.T) {
	addr := listen(t, secret)
	for wrong, want := range map[string]string{
		"":                  "head -c 16",
		"short":             "head -c 16",
		"another-secret-of": "the peer uses a different MAILLE_BENCH_SECRET",
	} {
		_, err := callAgent(t.Context(), addr, wrong, "lyon", order{})
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %q", wrong, err, want)
		}
	}
}

// The agent rejects a client with the wrong secret before reading its plan, even if the client does not verify the
// server.
func TestAgentRejectsUnauthenticatedClient(t *testing.T) {
	addr := listen(t, secret)
	conf, err := secretTLS("another-secret-of")
	if err != nil {
		t.Fatal(err)
	}
	conf.VerifyConnection = nil
	c, err := tls.Dial("tcp", addr, conf)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	_ = json.NewEncoder(c).Encode(load.Plan{Seed: 42}) // may fail if the agent has already closed the connection
	if b, err := io.ReadAll(c); err == nil || len(b) > 0 {
		t.Errorf("the agent answered %q, %v", b, err)
	}
}
