package loadtest

import (
	"fmt"
	"runtime"
	"slices"
	"time"

	"maille/bench/load/result"
	"maille/bench/load/usage"
)

// maxLate is the fraction of inter-region packets that the WAN emulation may deliver more than 2 ms late.
const maxLate = 0.01

// busyThreshold is the fraction of CPU time in use during calibration above which the machine is considered busy with
// other work.
const busyThreshold = .25

// warnIfBusy prints a warning, before the participants join, if other processes are likely to disturb the run.
func (r *run) warnIfBusy(since usage.Machine) {
	now, err := usage.ReadMachine()
	if err != nil {
		return // unlikely, because an earlier read succeeded
	}
	used := now.Since(since)
	if busy := 1 - used.Idle.Seconds()/max(used.All.Seconds(), usage.Tick.Seconds()); busy > busyThreshold {
		r.logf("machine  other processes are using %.1f of %d cores; stop them, or the results will be unreliable", busy*float64(runtime.NumCPU()), runtime.NumCPU())
	}
}

// complete fills in the parts of the result that only the coordinating process knows.
func (r *run) complete(out *result.Result) {
	out.Name, out.Seed, out.Command, out.Ramp = r.s.Name, r.s.Seed, r.o.Command, r.s.WarmUp()
	r.mu.Lock()
	out.RegionGaps, out.Starved = r.gaps, r.starved
	out.Marks = append(out.Marks, r.marks...)
	out.Tainted = append(out.Tainted, r.notes...)
	out.Servers = r.costs
	r.mu.Unlock()
	out.Faults = len(r.s.Faults)
	needed := out.Links
	if out.Links = nil; r.mesh == nil {
		return
	}
	nodes := r.mesh.all()
	for _, n := range nodes {
		if why := n.crashed(); why != "" {
			out.Tainted = append(out.Tainted, why)
		}
	}
	out.Servers, out.Links = servers(nodes), r.links(nodes, needed)
	r.mesh.mu.Lock()
	out.Emulation = r.mesh.ownAfter - r.mesh.ownBefore
	r.mesh.mu.Unlock()
	l := r.net.Load()
	l.Packets, l.Late, l.Processor = l.Packets-r.before.Packets, l.Late-r.before.Late, l.Processor-r.before.Processor
	if l.Packets > 0 {
		r.logf("network  %d packets between regions, %d delivered late; the emulation used %.1f s of CPU time", l.Packets, l.Late, l.Processor.Seconds())
		if float64(l.Late) > maxLate*float64(l.Packets) {
			out.Tainted = append(out.Tainted, fmt.Sprintf(
				"%s delivered %.1f%% of packets more than 2 ms late because this machine was too busy",
				result.WANEmulation, 100*float64(l.Late)/float64(l.Packets)))
		}
	}
}

func servers(nodes []*member) (out []result.Server) {
	for _, n := range nodes {
		n.mu.Lock()
		out = append(out, result.Server{
			Name: n.name, Region: n.region.Name(), CPU: n.after.cpu - n.before.cpu, Memory: n.after.memory, Packets: n.after.packets - n.before.packets,
		})
		n.mu.Unlock()
	}
	return out
}

// links returns the traffic between each pair of regions, summed over their nodes. needed provides the minimum number
// of bytes for each pair.
func (r *run) links(nodes []*member, needed []result.Link) (out []result.Link) {
	named := make(map[string]*member)
	for _, n := range nodes {
		named[n.name] = n
	}
	for _, n := range nodes {
		n.mu.Lock()
		before, after := n.before.links, n.after.links
		n.mu.Unlock()
		for peer, l := range after {
			far := named[peer]
			if far == nil || far.region == n.region {
				continue
			}
			from, to := n.region.Name(), far.region.Name()
			i := slices.IndexFunc(out, func(l result.Link) bool { return l.From == from && l.To == to })
			if i < 0 {
				i = len(out)
				out = append(out, result.Link{From: from, To: to, Delay: r.delay(from, to)})
			}
			out[i].Bytes += l.bytes - before[peer].bytes
			out[i].Packets += l.packets - before[peer].packets
			out[i].RTT = max(out[i].RTT, l.rtt)
			far.mu.Lock() // loss is counted by the receiving node
			out[i].Lost += far.after.links[n.name].lost - far.before.links[n.name].lost
			far.mu.Unlock()
		}
	}
	for _, n := range needed {
		if i := slices.IndexFunc(out, func(l result.Link) bool { return l.From == n.From && l.To == n.To }); i >= 0 {
			out[i].Minimum += n.Minimum
		}
	}
	slices.SortFunc(out, func(a, b result.Link) int { return slices.Compare([]string{a.From, a.To}, []string{b.From, b.To}) })
	return out
}

// delay returns the latency of the idle path, as measured during calibration.
func (r *run) delay(from, to string) time.Duration {
	for _, m := range r.measured {
		if m.From == from && m.To == to {
			return m.Delay
		}
	}
	return 0
}
