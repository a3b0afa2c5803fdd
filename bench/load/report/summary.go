package report

import (
	"time"

	"maille/bench/load/result"
)

// Summary is the schema of summary.json. Fields ending in _ms are in milliseconds, and fractions range from 0 to 1.
// Values that were not measured are 0 and have a count of 0. Everything except participants, join_ms, picture_ms and
// the time series covers only the period after the ramp. Later versions only add fields.
type Summary struct {
	Version int       `json:"version"` // schema version
	Name    string    `json:"name"`
	Seed    uint64    `json:"seed"`
	Command string    `json:"command"`
	Begun   time.Time `json:"begun"`
	// LengthMS is the length of the whole run, and RampMS the length of the ramp, during which participants joined.
	LengthMS float64 `json:"length_ms"`
	RampMS   float64 `json:"ramp_ms"`

	Participants result.People `json:"participants"`
	// Delivery compares what arrived with what should have. It is absent if that was not counted.
	Delivery *Delivery      `json:"delivery,omitempty"`
	Lines    []Line         `json:"lines,omitempty"` // worst first
	Probes   []result.Probe `json:"probes,omitempty"`
	// JoinMS is the time from the first attempt until media can flow. PictureMS is the time from the first attempt
	// until the first complete keyframe.
	JoinMS    Times `json:"join_ms"`
	PictureMS Times `json:"picture_ms"`
	// E2EMS is the one-way packet latency. AddedMS is the latency that the servers add on top of the idle network's
	// latency. Within a region it is added by one node, and between regions by two nodes and their link.
	E2EMS          Times  `json:"e2e_ms"`
	AddedMS        Times  `json:"added_ms"`
	AddedWithinMS  Times  `json:"added_within_ms"`
	AddedBetweenMS Times  `json:"added_between_ms"`
	JitterMS       Times  `json:"jitter_ms"`
	Paths          []Path `json:"paths"` // latency between regions
	Loss           Loss   `json:"loss"`
	GapMS          Gaps   `json:"gap_ms"`
	// TurnLatencyMS is the time from when a turn's speech is due until its first packet arrives.
	TurnLatencyMS Times `json:"turn_latency_ms"`

	Sound    result.Count     `json:"sound"` // packets
	Video    result.Count     `json:"video"`
	Events   Events           `json:"events"`
	Links    []Link           `json:"links"`
	Servers  []Server         `json:"servers"`
	Machines []result.Machine `json:"machines"` // times in ns
	Marks    []result.Mark    `json:"marks"`

	// Tainted lists the reasons why the results are unreliable. It is empty for a valid run.
	Tainted []string       `json:"tainted"`
	Verdict result.Verdict `json:"verdict"`
	// AcceptedTaints lists those that --accept-taint has removed from Tainted.
	AcceptedTaints []string `json:"accepted_taints,omitempty"`
}

// Times summarises a distribution of durations.
type Times struct {
	Count int64   `json:"count"`
	Mean  float64 `json:"mean"`
	P50   float64 `json:"p50"`
	P95   float64 `json:"p95"`
	P99   float64 `json:"p99"`
	Max   float64 `json:"max"`
}

// Tail formats the 95th percentile.
func (t Times) Tail() string {
	if t.Count == 0 {
		return "-"
	}
	return formatMS(t.P95)
}

// Path is the one-way latency between two regions.
type Path struct {
	From string `json:"from"`
	To   string `json:"to"`
	Times
}

// Loss is the fraction of packets that never arrived, even after retransmission.
type Loss struct {
	Sound float64 `json:"sound"`
	Video float64 `json:"video"`
}

// Gaps holds the distributions of each participant's longest gap.
type Gaps struct {
	Sound   Times `json:"sound"`
	Picture Times `json:"picture"`
}

// Events counts the events that subscribers observed.
type Events struct {
	Freezes       int64   `json:"freezes"`
	FrozenMS      float64 `json:"frozen_ms"`
	LayerSwitches int64   `json:"layer_switches"`
	PLI           int64   `json:"pli"`
	NACK          int64   `json:"nack"`
	Keyframes     int64   `json:"keyframes"` // keyframe requests that reached publishers
}

// Link is the traffic in one direction between two nodes or regions.
type Link struct {
	From    string `json:"from"`
	To      string `json:"to"`
	Bytes   int64  `json:"bytes"`
	Minimum int64  `json:"minimum_bytes"` // lower bound for carrying the subscribed media, 0 if unknown
	// Ratio is Bytes divided by Minimum, or 0 if Minimum is unknown.
	Ratio   float64 `json:"ratio"`
	Packets int64   `json:"packets"`
	Lost    int64   `json:"lost"`
	// DelayMS is the one-way latency of the idle path, and RTTMS the round-trip time under load.
	DelayMS float64 `json:"delay_ms"`
	RTTMS   float64 `json:"rtt_ms"`
}

// Server is the resource usage of one node.
type Server struct {
	Name       string  `json:"name"`
	Region     string  `json:"region"`
	CPUSeconds float64 `json:"cpu_seconds"`
	Memory     int64   `json:"memory_bytes"`
	Packets    int64   `json:"packets"` // sent to participants
	// PerCPUSecond is the number of packets sent per second of CPU time.
	PerCPUSecond float64 `json:"packets_per_cpu_second"`
}

func ms(d time.Duration) float64 {
	return float64(d.Round(time.Microsecond)) / float64(time.Millisecond)
}

func times(h *result.Hist) Times {
	return Times{Count: h.Count(), Mean: ms(h.Mean()), P50: ms(h.At(50)), P95: ms(h.At(95)), P99: ms(h.At(99)), Max: ms(h.Max())}
}

// Summarize returns the summary of a run.
func Summarize(r *result.Result, goals []result.Goal) *Summary {
	all, added := r.Delay(), r.Times()["added"]
	within, between := r.Added()
	s := &Summary{
		Version: 1, Name: r.Name, Seed: r.Seed, Command: r.Command, Begun: r.Begun,
		LengthMS: ms(r.Ended.Sub(r.Begun)), RampMS: ms(r.Ramp), Participants: r.People,
		JoinMS: times(&r.Join), PictureMS: times(&r.Picture), E2EMS: times(&all), AddedMS: times(&added), AddedWithinMS: times(&within), AddedBetweenMS: times(&between),
		JitterMS: times(&r.Jitter),
		Paths:    []Path{}, Loss: Loss{r.Sound.Loss(), r.Video.Loss()}, GapMS: Gaps{times(&r.SoundGaps), times(&r.PictureGaps)},
		Sound: r.Sound, Video: r.Video, Delivery: summarizeDelivery(r.Delivery),
		Events: Events{r.Events.Freezes, ms(r.Events.Frozen), r.Events.Switches, r.Events.PLI, r.Events.NACK, r.Events.Keyframes},
		Links:  []Link{}, Servers: []Server{}, Machines: append([]result.Machine{}, r.Machines...), Marks: append([]result.Mark{}, r.Marks...),
		Tainted: append([]string{}, r.Tainted...), Verdict: r.Verdict(goals),
		Lines: SummarizeLines(r.Lines), Probes: r.Probes, AcceptedTaints: r.Accepted,
		TurnLatencyMS: times(&r.Lines.Total().TurnLatency),
	}
	for i := range r.Paths {
		s.Paths = append(s.Paths, Path{r.Paths[i].From, r.Paths[i].To, times(&r.Paths[i].Delay)})
	}
	for _, l := range r.Links {
		one := Link{l.From, l.To, l.Bytes, l.Minimum, 0, l.Packets, l.Lost, ms(l.Delay), ms(l.RTT)}
		if l.Minimum > 0 {
			one.Ratio = float64(l.Bytes) / float64(l.Minimum)
		}
		s.Links = append(s.Links, one)
	}
	for _, v := range r.Servers {
		one := Server{Name: v.Name, Region: v.Region, CPUSeconds: v.CPU.Seconds(), Memory: v.Memory, Packets: v.Packets}
		if v.CPU > 0 {
			one.PerCPUSecond = float64(v.Packets) / v.CPU.Seconds()
		}
		s.Servers = append(s.Servers, one)
	}
	return s
}
