package httpclient

import (
	"bufio"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/base64"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"
)

// Tunnelled returns options with which unencrypted requests also pass an HTTP proxy by CONNECT. A WebSocket needs that
// (RFC 6455, section 4.1), because a proxy drops the Upgrade header of a request that it forwards. net/http only uses
// CONNECT for TLS.
func (o Options) Tunnelled() Options {
	dial, choose := o.Dial, o.Proxy
	if dial == nil {
		dial = new(net.Dialer).DialContext
	}
	httpProxy := func(addr string) *url.URL {
		proxy, _ := choose(&http.Request{URL: &url.URL{Scheme: "http", Host: addr}})
		if proxy == nil || !strings.HasPrefix(proxy.Scheme, "http") {
			return nil
		}
		return proxy
	}
	if httpProxy("example.org") == nil { // no proxy, or SOCKS
		return o
	}
	o.Proxy, o.Dial = nil, func(ctx context.Context, network, addr string) (net.Conn, error) {
		proxy := httpProxy(addr)
		if proxy == nil {
			return dial(ctx, network, addr)
		}
		port := cmp.Or(proxy.Port(), map[string]string{"http": "80", "https": "443"}[proxy.Scheme])
		conn, err := dial(ctx, network, net.JoinHostPort(proxy.Hostname(), port))
		if err != nil {
			return nil, err
		}
		if proxy.Scheme == "https" {
			conn = tls.Client(conn, &tls.Config{ServerName: proxy.Hostname()})
		}
		if err := connect(conn, proxy, addr); err != nil {
			_ = conn.Close()
			return nil, err
		}
		return conn, nil
	}
	return o
}

// connectTimeout allows for the proxy's own connection. A dial continues after its request has been cancelled.
const connectTimeout = 20 * time.Second

func connect(conn net.Conn, proxy *url.URL, addr string) error {
	request := &http.Request{Method: http.MethodConnect, URL: &url.URL{Opaque: addr}, Host: addr, Header: http.Header{}}
	if proxy.User != nil {
		password, _ := proxy.User.Password()
		credentials := base64.StdEncoding.EncodeToString([]byte(proxy.User.Username() + ":" + password))
		request.Header.Set("Proxy-Authorization", "Basic "+credentials)
	}
	if err := cmp.Or(conn.SetDeadline(time.Now().Add(connectTimeout)), request.Write(conn)); err != nil {
		return err
	}
	// The server sends nothing before the client's request, so the reader cannot take too much.
	response, err := http.ReadResponse(bufio.NewReader(io.LimitReader(conn, defaultHeaderLimit)), request)
	if err != nil {
		return err
	}
	if response.StatusCode/100 != 2 {
		return fmt.Errorf("the proxy answered %d to CONNECT", response.StatusCode)
	}
	return conn.SetDeadline(time.Time{})
}
