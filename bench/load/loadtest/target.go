package loadtest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"maille/bench/load"
	"maille/bench/load/result"
)

// targetTimeout limits the request that checks whether a server accepts participants.
const targetTimeout = 10 * time.Second

// Target is a running server and the API key that signs its tokens.
type Target struct {
	URL string
	Key load.Key
	// Metrics is the host and port of the server's metrics endpoint, or "".
	Metrics string
}

// read returns the server's resource usage so far.
func (t Target) read(ctx context.Context) (reading, error) {
	if t.Metrics == "" {
		return reading{}, nil
	}
	v, err := scrape(ctx, http.DefaultClient, t.Metrics)
	if err != nil {
		return v, fmt.Errorf("--metrics of %s: %w", t.URL, err)
	}
	return v, nil
}

// local reports whether the server has an address of this machine. The metrics address cannot tell, because it is often
// the local end of an SSH tunnel.
func (t Target) local(ctx context.Context) bool {
	u, err := url.Parse(t.URL)
	if err != nil {
		return false
	}
	// After an error the list is empty, and the server counts as remote.
	ips, _ := net.DefaultResolver.LookupIP(ctx, "ip", u.Hostname())
	own, _ := net.InterfaceAddrs()
	return slices.ContainsFunc(ips, func(ip net.IP) bool {
		return ip.IsLoopback() || slices.ContainsFunc(own, func(a net.Addr) bool {
			n, ok := a.(*net.IPNet)
			return ok && n.IP.Equal(ip)
		})
	})
}

// checkTargets checks that the servers accept participants and that their metrics can be read.
func checkTargets(ctx context.Context, targets []Target, room string, needsKey bool) error {
	for _, t := range targets {
		if err := t.Reachable(ctx, room); err != nil && needsKey {
			return err
		}
		if _, err := t.read(ctx); err != nil {
			return err
		}
	}
	return nil
}

// readTargets records the resource usage of the servers between start and end.
func (r *run) readTargets(ctx context.Context, start, end time.Time) {
	remote := make([]bool, len(r.o.Targets))
	for i, t := range r.o.Targets {
		remote[i] = t.Metrics != "" && (len(r.o.Agents) > 0 || !t.local(ctx))
	}
	var before []reading
	for _, at := range []time.Time{start, end} {
		select {
		case <-time.After(time.Until(at)):
		case <-ctx.Done():
			return
		}
		for i, t := range r.o.Targets {
			now, err := t.read(ctx)
			r.mu.Lock()
			if err != nil {
				r.notes = append(r.notes, err.Error())
			} else if at.Equal(end) && t.Metrics != "" {
				r.costs = append(r.costs, result.Server{
					Name: t.URL, CPU: now.cpu - before[i].cpu, Memory: now.memory, Packets: now.packets - before[i].packets,
					Remote: remote[i],
				})
			}
			r.mu.Unlock()
			before = append(before, now)
		}
	}
}

// ParseTarget parses a server URL, which may include an API key: ws://key:secret@host:port.
func ParseTarget(text string, defaultKey load.Key) (Target, error) {
	u, err := url.Parse(text)
	if strings.Contains(text, "@") && (err != nil || u.User == nil) { // the error must not repeat the secret
		return Target{}, errors.New("invalid server URL; use one such as ws://KEY:SECRET@127.0.0.1:7880, " +
			"and percent-encode characters such as / in the secret, or pass it with --api-secret")
	}
	if err != nil || u.Host == "" || !slices.Contains([]string{"ws", "wss", "http", "https"}, u.Scheme) {
		return Target{}, fmt.Errorf("invalid server URL %q; use a URL such as ws://127.0.0.1:7880", text)
	}
	t := Target{Key: defaultKey}
	if u.User != nil {
		t.Key.ID = u.User.Username()
		t.Key.Secret, _ = u.User.Password()
		u.User = nil
	}
	u.Scheme = strings.Replace(u.Scheme, "http", "ws", 1)
	t.URL = strings.TrimSuffix(u.String(), "/")
	return t, nil
}

// Reachable checks that the server responds and accepts a token signed with the key for a room.
func (t Target) Reachable(ctx context.Context, room string) error {
	token, err := t.Key.Token(room, "bench")
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, targetTimeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, strings.Replace(t.URL, "ws", "http", 1)+"/rtc/validate", nil)
	if err != nil {
		return err
	}
	req.Header.Set("Authorization", "Bearer "+token)
	res, err := http.DefaultClient.Do(req)
	if errors.Is(err, http.ErrSchemeMismatch) {
		return fmt.Errorf("the server at %s does not use TLS on that port; use ws:// instead of wss://", t.URL)
	}
	if err != nil {
		if inner, ok := errors.AsType[*url.Error](err); ok {
			err = inner.Err
		}
		return fmt.Errorf("cannot reach the server at %s: %w", t.URL, err)
	}
	defer res.Body.Close()
	switch res.StatusCode {
	case http.StatusOK:
		return nil
	case http.StatusUnauthorized:
		return fmt.Errorf("%s rejected a token signed with API key %q; specify one of the server's keys with --api-key and --api-secret", t.URL, t.Key.ID)
	case http.StatusForbidden:
		return fmt.Errorf("%s does not let API key %q use room %q; if the key has a scope, name one of its rooms with --room", t.URL, t.Key.ID, room)
	}
	body, _ := io.ReadAll(io.LimitReader(res.Body, 200))
	return fmt.Errorf("%s does not accept participants: %s %s", t.URL, res.Status, strings.TrimSpace(string(body)))
}
