package load

import (
	"context"
	"crypto/x509"
	"fmt"
	"slices"
	"sync"
	"time"

	"maille/bench/load/access"
	"maille/bench/load/probe"
	"maille/bench/load/result"
	"maille/bench/load/script"
)

// This file connects the clients that do not simply dial the server: those behind a line, and probes.

func (r *run) openGateway(line access.Line, server string, seed uint64) (*access.Gateway, error) {
	o := access.Options{Line: line, Seed: seed, IP: localAddress(server), Failed: r.failed}
	if r.plan.TURNCertificate != "" {
		o.Roots = x509.NewCertPool()
		o.Roots.AppendCertsFromPEM([]byte(r.plan.TURNCertificate))
	}
	return access.Open(o)
}

// url returns what the participant dials in a connection attempt.
func (p *participant) url(attempt int) (_ string, err error) {
	server, line := p.group.node(attempt), p.room.lines[p.member]
	if line.Name == access.Direct {
		return server, nil
	}
	if p.gateway == nil {
		p.gateway, err = p.run.openGateway(line, server, p.rand.Uint64())
	}
	if err != nil {
		return "", err
	}
	return p.gateway.Through(server)
}

func (p *participant) closeLine() {
	if p.gateway != nil {
		p.gateway.Close()
	}
}

func (h *collector) addToLine(name string) *result.Line {
	h.mu.Lock()
	defer h.mu.Unlock()
	line := h.lines.Named(name)
	line.People++
	return line
}

// lacksFeedback reports whether a participant on a slow line gets video without transport-wide feedback. A browser
// would then send its own estimate (REMB), which a simulated participant cannot.
func (r *run) lacksFeedback() bool {
	r.collector.mu.Lock()
	defer r.collector.mu.Unlock()
	return slices.ContainsFunc(r.participants, func(p *participant) bool {
		return p.room.lines[p.member].DownMbit > 0 && p.receiver.stats.FirstPicture > 0 && !p.receiver.transportCC
	})
}

// probeLead is how long before the measurement a probe joins, if the ramp allows it.
const probeLead = 4 * time.Second

// startProbes starts a browser for each probe, before the script starts. They stop when ctx is done.
func (r *run) startProbes(ctx context.Context) (browsers []*probe.Browser, err error) {
	for range r.plan.Probes {
		b, err := probe.Start(ctx)
		if err != nil {
			return browsers, err
		}
		browsers = append(browsers, b)
	}
	return browsers, nil
}

// runProbes returns what the probes have seen in a room.
func (r *run) runProbes(ctx context.Context, browsers []*probe.Browser, room *room) []result.Probe {
	reports := make([]result.Probe, len(browsers))
	var wg sync.WaitGroup
	for i, b := range browsers {
		wg.Go(func() {
			name, line := fmt.Sprintf("probe-%s-%d", r.plan.Groups[0].Region, i), r.plan.Probes[i]
			wait(ctx, r.plan.Ramp-probeLead)
			report, err := r.runProbe(b, room, name, line)
			if err != nil {
				report.Error = err.Error()
			}
			report.Name, report.Line = name, line.Name
			reports[i] = report
		})
	}
	wg.Wait()
	return reports
}

// runProbe uses a gateway even without a line, because the page cannot take a server's path or query.
func (r *run) runProbe(b *probe.Browser, room *room, name string, line access.Line) (out result.Probe, _ error) {
	plan, server := &r.plan, r.plan.Groups[0].URL
	gateway, err := r.openGateway(line, server, plan.Seed)
	if err != nil {
		return out, err
	}
	defer gateway.Close()
	defer b.Close()
	o := probe.Order{From: room.start.Add(plan.Ramp), Until: room.start.Add(plan.Ramp + plan.Duration)}
	if o.URL, err = gateway.Through(server); err != nil {
		return out, err
	}
	if o.Token, err = plan.Key.Token(room.name, name); err != nil {
		return out, err
	}
	layout := script.Layout(plan.Layout)
	videos := room.script.Videos(nil, layout, plan.Ramp)
	for i, v := range videos {
		o.Identities = append(o.Identities, room.script.Members[v.Member].Identity)
		o.Tiles = append(o.Tiles, layout.Size(i, len(videos), 0))
	}
	o.Tiles = slices.DeleteFunc(o.Tiles, func(s script.Size) bool { return s == script.Size{} })
	out = b.Watch(o)
	if out.Error == "" && len(o.Tiles) > 0 && out.Frames == 0 {
		out.Error = "it has decoded no video"
	}
	return out, nil
}
