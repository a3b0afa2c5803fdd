package room

import (
	"slices"
	"time"

	"maille/node/quality/connevent"
	"maille/node/quality/sessions/verdict"
	"maille/node/room/liveness"
	"maille/node/room/media"
	"maille/node/rtc"
	roompb "maille/proto/room"
	sessionspb "maille/proto/sessions"
)

// Every slowInterval, a room samples its clients' connections. A client's quality also depends on the speakers' uplinks
// and on the links and nodes in between, so the nodes of a room report to each other which of theirs are impaired.

const (
	// minSampleDuration is the shortest interval that gets a sample of its own.
	minSampleDuration = time.Second
	// minPackets is the total below which a ratio is noise: one second of audio.
	minPackets = 50
	// healthTimeout is how long another node's report applies if the next one is late.
	healthTimeout = 2 * slowInterval
)

// health is the state of everything that is upstream of a room's clients on this node.
type health struct {
	room *Room

	shedLevel, stallMs uint32 // the highest values since the last sample
	cpuPercent         uint32
	links              map[string]*roompb.LinkHealth // incoming, by the node at the other end
	reports            map[string]healthReport       // by node, including this one
}

type healthReport struct {
	*roompb.Health
	at time.Time
}

// report returns what is impaired on a node, or nil.
func (h *health) report(node string) *roompb.Health {
	if r, ok := h.reports[node]; ok && time.Since(r.at) < healthTimeout {
		return r.Health
	}
	return nil
}

func (h *health) update(node string, report *roompb.Health) {
	if delete(h.reports, node); report != nil {
		h.reports[node] = healthReport{report, time.Now()}
	}
}

// noteLoad records the node's load at each tick, because it can change several times between samples.
func (h *health) noteLoad() {
	if len(h.room.local) > 0 {
		load := h.room.env.Overload()
		h.shedLevel, h.stallMs = max(h.shedLevel, uint32(load.Shedding().Level)), max(h.stallMs, uint32(load.Stall().Milliseconds()))
	}
}

// sampleConnections publishes a sample for each client. It returns the report for the other nodes, or nil if nothing is
// impaired.
func (h *health) sampleConnections() *roompb.Health {
	r := h.room
	own := &roompb.Health{Uplinks: make(map[string]*roompb.UplinkHealth), Links: h.readLinks()}
	if len(r.local) > 0 {
		h.cpuPercent = uint32(100 * r.env.CPU())
	}
	if n := (&roompb.NodeHealth{Node: r.env.Self(), ShedLevel: h.shedLevel, StallMs: h.stallMs}); verdict.Overloaded(n) {
		own.Node = n
	}
	samples := make(map[*Participant]*sessionspb.Sample, len(r.local))
	r.faults.forEach(func(p *Participant) {
		s := p.observation.measure()
		samples[p] = s
		if u := (&roompb.UplinkHealth{LossPermille: s.GetUpLossPermille(), CongestedPercent: s.GetUpCongestedPercent()}); verdict.UplinkImpaired(u) {
			own.Uplinks[p.identity] = u
		}
		if s != nil && p.sub.NeedsPing() {
			p.Do(p.sub.Ping)
		}
	})
	if own.Node == nil && len(own.Uplinks)+len(own.Links) == 0 {
		own = nil
	}
	h.update(r.env.Self(), own)
	r.faults.forEach(func(p *Participant) { p.observation.publishSample(samples[p]) })
	h.shedLevel, h.stallMs = 0, 0
	return own
}

// readLinks updates health.links, and returns the impaired ones.
func (h *health) readLinks() (impaired []*roompb.LinkHealth) {
	r := h.room
	clear(h.links)
	for node, reading := range r.tracks.ReadLinks() {
		l := &roompb.LinkHealth{
			From: node, To: r.env.Self(), RttMs: milliseconds(r.env.LinkRTT(node)),
			Down:         reading.Down || r.env.LinkFailedWithin(node, slowInterval),
			LossPermille: permille(reading.Lost), RepairedPermille: permille(reading.Repaired), ShedPermille: permille(reading.Shed),
		}
		if h.links[node] = l; verdict.LinkImpaired(l) {
			l.FromRegion, l.ToRegion = r.env.RegionOf(node), r.env.Region()
			impaired = append(impaired, l)
		}
	}
	return impaired
}

// measure returns the measurements of the client and its node since the last call, or nil if no sample is due.
func (o *observation) measure() *sessionspb.Sample {
	p := o.participant
	now, h := time.Now(), &p.room.health
	elapsed := now.Sub(o.sampledAt)
	if !p.session.Active || p.session.State >= liveness.Moving || elapsed < minSampleDuration {
		return nil
	}
	o.sampledAt = now
	up, down, state, ms := p.pub.ReadUplink(), p.sub.ReadDownlink(), p.sub.State(), uint64(elapsed.Milliseconds())
	o.downLoss = down.Loss
	const bits = 8
	return &sessionspb.Sample{
		TimeMs: now.UnixMilli(), DurationMs: uint32(ms), RttMs: milliseconds(down.RTT),
		UpKbps: uint32(up.Bytes * bits / ms), UpLossPermille: permille(up.Loss), UpCongestedPercent: uint32(min(100*up.Congested/elapsed, 100)),
		DownKbps: uint32(down.Bytes * bits / ms), DownLossPermille: permille(down.Loss), AudioGapPermille: permille(down.AudioGaps),
		EstimateKbps: uint32(down.Estimate * bits / 1000), DownLimited: down.Limited,
		Disconnected:   state == rtc.Disconnected || state == rtc.Failed,
		NodeCpuPercent: h.cpuPercent, NodeShedLevel: h.shedLevel, NodeStallMs: h.stallMs,
	}
}

// publishSample adds what the client receives to a result of measure, rates it and publishes it.
func (o *observation) publishSample(s *sessionspb.Sample) {
	p := o.participant
	if s == nil {
		return
	}
	h, up := &p.room.health, verdict.Upstream{Node: p.room.env.Self()}
	var videos, shortfall int
	for from := range p.subscriber.Receptions {
		h.trace(&up, from)
		if !from.Video {
			continue
		}
		videos++
		if short := max(from.Wanted-from.Sent, 0); short > shortfall || short == shortfall && from.Wanted >= int(s.LayerWanted) {
			shortfall, s.LayerWanted, s.LayerSent = short, uint32(from.Wanted+1), uint32(from.Sent+1)
		}
	}
	for i := range up.Sources {
		up.Sources[i].Main = up.Sources[i].Main || videos == 1
	}
	for _, l := range h.links {
		if l.Down && p.subscriber.Count() > 0 { // the subscriptions behind it have become idle
			up.Links = append(up.Links, l)
		}
	}
	verdict.Rate(s, up)
	o.publish(connevent.Sampled, "", s)
}

// trace adds the uplink, the links and the nodes that one track passes through.
func (h *health) trace(up *verdict.Upstream, from media.Reception) {
	origin := h.report(from.Origin)
	if u := origin.GetUplinks()[from.Publisher]; u != nil {
		up.Sources = append(up.Sources, verdict.Source{Identity: from.Publisher, Main: !from.Thumbnail, Uplink: u})
	}
	if from.Via == "" {
		return
	}
	via := h.report(from.Via)
	up.Nodes = appendNew(appendNew(up.Nodes, via.GetNode()), origin.GetNode())
	up.Links = appendNew(up.Links, h.links[from.Via])
	for _, l := range via.GetLinks() {
		if l.From == from.Origin { // the track arrives through a gateway
			up.Links = appendNew(up.Links, l)
		}
	}
}

func appendNew[T any](list []*T, v *T) []*T {
	if v == nil || slices.Contains(list, v) {
		return list
	}
	return append(list, v)
}

func permille(r rtc.Ratio) uint32 { return uint32(1000 * r.Share(minPackets)) }

// milliseconds rounds up, because 0 means unknown.
func milliseconds(d time.Duration) uint32 { return uint32((d + time.Millisecond - 1).Milliseconds()) }
