// Package estimate decides which region is nearest to a client network, from the RTTs of the network's past sessions.
// It has no side effects.
//
//   - evidence.go: Evidence.Add and Evidence.Try update what is stored.
//   - network.go: Evidence.Read turns the samples into one estimate per region.
//   - choose.go: Network.Choose places a join, and Network.Move a running session.
//   - explore.go: the regions that are worth a trial, which is a session sent there to measure the RTT.
//   - distance.go: the RTTs between regions, which limit the trials.
package estimate

import (
	"crypto/sha256"
	"encoding/binary"
	"net/netip"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	meshpb "maille/proto/mesh"
)

const (
	// Life is how long a sample is used. It covers a weekly meeting, and equals the default retention of sessions.
	Life = 7 * 24 * time.Hour
	// sampleLimit is the number of clients whose samples are kept per region. The second lowest RTT counts, so one client
	// cannot lower the estimate, and it takes four to raise it.
	sampleLimit = 5
	// majority is the number of samples from which one outlier can be told apart.
	majority = 3
	// refreshInterval is how often a sample that only confirms the stored ones is written.
	refreshInterval = 10 * time.Minute
	// tolerance is an RTT difference that participants do not notice.
	tolerance = 5 * time.Millisecond
	// routeChange is the smallest rise of an estimate that is attributed to a new route rather than to noise.
	routeChange = 10 * time.Millisecond
)

// Evidence is what is stored about one network, by region.
type Evidence map[string]*meshpb.RegionEvidence

// Client tells the clients of a network apart. It has only 16 bits, so that it does not identify a user. The zero value
// matches no client.
type Client uint32

// ClientOf returns the Client of a participant.
func ClientOf(network netip.Prefix, identity string) Client {
	sum := sha256.Sum256([]byte(network.String() + " " + identity))
	return Client(max(binary.BigEndian.Uint16(sum[:]), 1))
}

// Add returns a region's evidence with a new sample, or nil if the sample is not worth a write.
func (e Evidence) Add(region string, s *meshpb.RTTSample) *meshpb.RegionEvidence {
	next, old := e.copyOf(region), e.current(region, time.UnixMilli(s.AtMs))
	if next.Unanswered > 0 && s.Kind == meshpb.RTTSample_MEASURED {
		next.Unanswered = 0
	} else if redundant(old, s) {
		return nil
	}
	if next.FirstMs == 0 {
		next.FirstMs = s.AtMs
	}
	samples := append(filter(old, func(o *meshpb.RTTSample) bool { return o.Client != s.Client }), excuseOnce(old, s))
	next.Samples = samples[max(len(samples)-sampleLimit, 0):]

	// The routes to the other regions have probably changed too, so the network is learned again.
	before, after := measured(old), measured(next.Samples)
	if count := min(len(before), len(after)); count >= majority || count > 0 && e.onlyFrom(s.Client) {
		if was, is := typical(before), typical(after); rose(was, is) {
			risen := filter(after, func(o *meshpb.RTTSample) bool { return rtt(o) >= is })
			next.ChangedMs = risen[0].AtMs
		}
	}
	return next
}

// excuseOnce returns the sample to store for s. A client's RTT rises sharply only after two sessions in a row, because a
// network with one user has no other samples that would outvote a bad session.
func excuseOnce(old []*meshpb.RTTSample, s *meshpb.RTTSample) *meshpb.RTTSample {
	for _, o := range measured(old) {
		if o.Client == s.Client && !o.Doubted && rose(rtt(o), rtt(s)) {
			return &meshpb.RTTSample{Client: s.Client, RttUs: o.RttUs, AtMs: s.AtMs, Doubted: true}
		}
	}
	return s
}

func (e Evidence) onlyFrom(client uint32) bool {
	for _, r := range e {
		if slices.ContainsFunc(r.Samples, func(s *meshpb.RTTSample) bool { return s.Client != client }) {
			return false
		}
	}
	return true
}

// Try returns a region's evidence with a trial that starts now.
func (e Evidence) Try(region string, now time.Time) *meshpb.RegionEvidence {
	next := e.copyOf(region)
	next.Samples, next.TriedMs = e.current(region, now), now.UnixMilli()
	next.Unanswered++
	return next
}

func (e Evidence) copyOf(region string) *meshpb.RegionEvidence {
	if e[region] == nil {
		return new(meshpb.RegionEvidence)
	}
	return proto.CloneOf(e[region])
}

// changedMs returns the time of the last route change, or 0.
func (e Evidence) changedMs() (ms int64) {
	for _, r := range e {
		ms = max(ms, r.ChangedMs)
	}
	return ms
}

// current returns the samples of a region that have not expired and do not predate a route change.
func (e Evidence) current(region string, now time.Time) []*meshpb.RTTSample {
	since := max(now.Add(-Life).UnixMilli(), e.changedMs())
	return filter(e[region].GetSamples(), func(s *meshpb.RTTSample) bool { return s.AtMs >= since })
}

// redundant requires all samples to agree. If it compared s with the estimate, only outliers would be written.
func redundant(old []*meshpb.RTTSample, s *meshpb.RTTSample) bool {
	full := len(old) == sampleLimit
	for _, o := range old {
		if o.Kind != s.Kind || o.Doubted || (rtt(o)-rtt(s)).Abs() > tolerance {
			return false
		}
		full = full || o.Client == s.Client
	}
	return full && s.AtMs-old[len(old)-1].AtMs < refreshInterval.Milliseconds()
}

// typical returns the second lowest RTT, or the lowest if there are too few samples. Queues and weak radio links only
// add latency, so the low samples describe the route.
func typical(samples []*meshpb.RTTSample) time.Duration {
	sorted := rtts(samples)
	slices.Sort(sorted)
	if len(sorted) < majority {
		return sorted[0]
	}
	return sorted[1]
}

func rose(was, is time.Duration) bool { return is-was >= routeChange && !agree(was, is) }

func agree(a, b time.Duration) bool { return (a - b).Abs() <= max(tolerance, min(a, b)/4) }

func rtt(s *meshpb.RTTSample) time.Duration { return time.Duration(s.RttUs) * time.Microsecond }

func rtts(samples []*meshpb.RTTSample) (out []time.Duration) {
	for _, s := range samples {
		out = append(out, rtt(s))
	}
	return out
}

func measured(samples []*meshpb.RTTSample) []*meshpb.RTTSample {
	return filter(samples, func(s *meshpb.RTTSample) bool { return s.Kind == meshpb.RTTSample_MEASURED })
}

func filter[T any](all []T, keep func(T) bool) []T {
	return slices.DeleteFunc(slices.Clone(all), func(v T) bool { return !keep(v) })
}
