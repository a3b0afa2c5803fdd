package node

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/sim"
	"maille/node/config"
	"maille/node/rtc"
)

// dns is a fake resolver that returns addrs, or an error if addrs is empty.
type dns struct {
	mu    sync.Mutex // guards addrs
	addrs string
}

func (d *dns) set(addrs string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.addrs = addrs
}

func (d *dns) lookup(context.Context, string) (out []netip.Addr, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for f := range strings.FieldsSeq(d.addrs) {
		out = append(out, netip.MustParseAddr(f))
	}
	if len(out) == 0 {
		return nil, errors.New("server misbehaving")
	}
	return out, nil
}

// named returns the options for a node that advertises a host name instead of an IP address.
func named(t *testing.T, host *sim.Host, d *dns, log *bytes.Buffer) Options {
	t.Helper()
	o := testOptions(t, host)
	o.Config.Bind, o.Config.Advertise = config.Default().Bind, "paris.example.org"
	o.HostIPs, o.Lookup = nil, d.lookup
	o.Log = slog.New(slog.NewTextHandler(log, &slog.HandlerOptions{Level: slog.LevelWarn}))
	return o
}

// offerHandler receives the first offer that the node makes to a client.
type offerHandler struct {
	rtc.Handler
	offer chan string
}

func (l offerHandler) Offer(sdp string, _ uint32) { l.offer <- sdp }
func (l offerHandler) State(rtc.State, error)     {}
func (l offerHandler) Candidate(string, bool)     {}

// candidates returns the addresses in an offer that the node makes to a new client.
func candidates(t *testing.T, n *Node) (out []string) {
	t.Helper()
	l := offerHandler{offer: make(chan string, 1)}
	p, err := implementing[*mediaPorts](n.parts)[0].engine.NewPeer(l, rtc.Options{Role: rtc.Downlink})
	if err != nil {
		t.Fatal(err)
	}
	defer p.Close()
	if err := p.Negotiate(); err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(<-l.offer) {
		if f := strings.Fields(line); strings.HasPrefix(line, "a=candidate:") && !slices.Contains(out, f[4]) {
			out = append(out, f[4])
		}
	}
	slices.Sort(out)
	return out
}

// The node starts as soon as its host name resolves, even if that takes ten minutes. New clients always receive the
// addresses that the name currently resolves to.
func TestNodeFollowsItsName(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := sim.New(1)
		defer network.Close()
		var log bytes.Buffer
		d := new(dns)
		late := time.AfterFunc(10*time.Minute-time.Second, func() { d.set("10.0.0.1 2001:db8::1 127.0.1.1") })
		defer late.Stop()
		started := time.Now()
		n, err := New(named(t, network.Host("node-paris", "paris", "10.0.0.1"), d, &log))
		if err != nil {
			t.Fatal(err)
		}
		if took := time.Since(started); took < 10*time.Minute || took > 10*time.Minute+lookupInterval {
			t.Errorf("started after %s, the name resolves after 10m", took)
		}
		if lines := strings.Count(log.String(), "getent hosts paris.example.org"); lines != 10 {
			t.Errorf("%d log lines in 10 minutes, want one a minute:\n%s", lines, &log)
		}
		ctx, cancel := context.WithCancel(t.Context())
		done := make(chan error, 1)
		go func() { done <- n.Run(ctx) }()
		for _, step := range []struct {
			dns  string
			want []string
		}{
			{"2001:db8::1 10.0.0.1", []string{"10.0.0.1", "2001:db8::1"}},
			{"192.0.2.7", []string{"192.0.2.7"}},
			{"", []string{"192.0.2.7"}},
			{"127.0.1.1", []string{"192.0.2.7"}},
			{"192.0.2.8 192.0.2.9", []string{"192.0.2.8", "192.0.2.9"}},
		} {
			d.set(step.dns)
			time.Sleep(followInterval + time.Second)
			if got := candidates(t, n); !slices.Equal(got, step.want) {
				t.Errorf("with %q in DNS clients get %v", step.dns, got)
			}
		}
		cancel()
		if err := errors.Join(<-done, n.Close()); err != nil {
			t.Error(err)
		}
	})
}

// Debian's /etc/hosts maps the machine's own name to a loopback address. A node that advertised
// it would start, but no other node could reach it.
func TestLoopbackNameIsRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := sim.New(1)
		defer network.Close()
		d := new(dns)
		d.set("127.0.1.1")
		var invalid *config.Error
		_, err := New(named(t, network.Host("node-paris", "paris", "10.0.0.1"), d, new(bytes.Buffer)))
		if !errors.As(err, &invalid) || !strings.Contains(err.Error(), `advertise "paris.example.org" resolves to 127.0.1.1`) {
			t.Error(err)
		}
	})
}

// A node can be stopped while it is waiting for DNS.
func TestStopWhileWaitingForDNS(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := sim.New(1)
		defer network.Close()
		o := named(t, network.Host("node-paris", "paris", "10.0.0.1"), new(dns), new(bytes.Buffer))
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		o.Context = ctx
		if _, err := New(o); !errors.Is(err, context.DeadlineExceeded) {
			t.Error(err)
		}
	})
}
