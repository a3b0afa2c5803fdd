package pageserver

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/http"
	"net/url"
	"sync/atomic"
	"time"
)

const (
	// anyNode is the host of every forwarded request. The dialer chooses the node, and adds TLS if its URL asks for it.
	anyNode = "node"
	// dialTimeout lets a page's poll, which waits for 4 s, reach a second node.
	dialTimeout = 2 * time.Second
	// responseTimeout is twice what the page waits for the headers of a response.
	responseTimeout = 30 * time.Second
	// idleTimeout is below that of a node, which would otherwise close a connection while it is being reused.
	idleTimeout = 30 * time.Second
	// idleLimit serves the polls of a few thousand pages.
	idleLimit = 64
	// headerLimit is in bytes, and fits the cookies of a sign-in.
	headerLimit = 64 << 10
)

func newTransport(nodes []*url.URL, config *tls.Config) *http.Transport {
	var current atomic.Int32 // the node that last accepted a connection
	dial := func(ctx context.Context, _, _ string) (_ net.Conn, failures error) {
		first := int(current.Load())
		for n := range nodes {
			i := (first + n) % len(nodes)
			conn, err := connect(ctx, nodes[i], config)
			if err == nil {
				current.Store(int32(i))
				return conn, nil
			}
			failures = errors.Join(failures, err)
		}
		return nil, failures
	}
	return &http.Transport{
		DialContext: dial, DisableCompression: true, ResponseHeaderTimeout: responseTimeout,
		IdleConnTimeout: idleTimeout, MaxIdleConnsPerHost: idleLimit, MaxResponseHeaderBytes: headerLimit,
	}
}

func connect(ctx context.Context, node *url.URL, config *tls.Config) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	address := net.JoinHostPort(node.Hostname(), cmp.Or(node.Port(), node.Scheme))
	if node.Scheme == "https" {
		return (&tls.Dialer{Config: config}).DialContext(ctx, "tcp", address)
	}
	return new(net.Dialer).DialContext(ctx, "tcp", address)
}
