// Package result holds the measurements of a load test: distributions, counters and a per-second timeline. Results from
// several processes are exchanged as JSON and merged into one.
package result

import "time"

// Result holds the measurements of one or more load generator processes. Timestamps come from the generators' clocks.
type Result struct {
	// Name, Seed and Command describe how to reproduce the run.
	Name    string `json:"name,omitempty"`
	Seed    uint64 `json:"seed"`
	Command string `json:"command,omitempty"`

	Begun time.Time     `json:"begun"` // when the first participant dialled
	Ended time.Time     `json:"ended"`
	Ramp  time.Duration `json:"ramp"` // the initial period in which participants joined

	People People `json:"people"`
	// Delivery is nil if the run ended during the ramp, or if a release that does not count it took part.
	Delivery *Delivery `json:"delivery,omitempty"`
	Lines    Lines     `json:"lines,omitempty"`
	Probes   []Probe   `json:"probes,omitempty"`
	// Join is the time from the first attempt until media can flow. Picture is the time from the first attempt until
	// the first complete keyframe.
	Join    Hist `json:"join"`
	Picture Hist `json:"picture"`
	// Paths holds the one-way latency between each pair of regions.
	Paths []Path `json:"paths"`
	// Jitter is the interarrival jitter (RFC 3550 section 6.4.1) of each stream, sampled once a second.
	Jitter Hist `json:"jitter"`
	// SoundGaps and PictureGaps hold each participant's longest audio and video gap. A gap is a period in which a track
	// was being sent but did not arrive, or arrived incomplete.
	SoundGaps   Hist `json:"sound_gaps"`
	PictureGaps Hist `json:"picture_gaps"`

	Sound Count `json:"sound"`
	Video Count `json:"video"`
	// Encodings counts the received video packets by encoding or spatial layer, lowest first.
	Encodings [3]int64  `json:"encodings"`
	Events    Events    `json:"events"`
	Machines  []Machine `json:"machines"` // one per machine
	Servers   []Server  `json:"servers"`
	Links     []Link    `json:"links"`
	Marks     []Mark    `json:"marks"`
	// Faults is the number of faults in the scenario.
	Faults int `json:"faults,omitempty"`
	// Starved lists the periods in which a fault took CPU time from a node.
	Starved []Period `json:"starved,omitempty"`
	// RegionGaps holds the combined audio and video gaps of the participants in each region.
	RegionGaps map[string]Hist `json:"region_gaps,omitempty"`
	// Rooms is the outcome of checking the nodes' room records at the end, or nil if they were not checked.
	Rooms   *Rooms   `json:"rooms,omitempty"`
	Seconds []Second `json:"seconds"` // in chronological order

	// Tainted lists the reasons why the results are unreliable. It is empty for a valid run.
	Tainted []string `json:"tainted"`
	// Accepted lists the taints that the user has accepted, which are not in Tainted.
	Accepted []string `json:"accepted_taints,omitempty"`
	// Emulation is the CPU time of the emulated network after the ramp. Shares counts it with the participants'.
	Emulation time.Duration `json:"emulation,omitempty"`
	// GeneratorBehind is true if a load generator sent or read packets late.
	GeneratorBehind bool `json:"generator_behind,omitempty"`
}

// Rooms compares the nodes' final room records with each other and with the records from before the faults.
type Rooms struct {
	Lost  int `json:"lost"`  // rooms whose record disappeared or was recreated
	Wrong int `json:"wrong"` // records on which a node and the leader disagree
	// Refused counts failed attempts to create a new room.
	Refused int `json:"refused"`
}

// People counts participants.
type People struct {
	Planned int `json:"planned"`
	Joined  int `json:"joined"`
	// Dropped counts connections closed by the server or the network. Resumed counts sessions that continued on a new
	// connection, and Rejoined counts new sessions of participants that had joined before.
	Dropped  int `json:"dropped"`
	Resumed  int `json:"resumed"`
	Rejoined int `json:"rejoined"`
	// Errors counts failed join attempts by reason.
	Errors map[string]int `json:"errors,omitempty"`
	// Disconnections counts Dropped by reason.
	Disconnections map[string]int `json:"disconnections,omitempty"`
	// Regions counts the participants that joined, by region.
	Regions map[string]int `json:"regions,omitempty"`
	// Pending counts the participants whose first join was still in progress at the end, by what it waited for.
	Pending map[string]int `json:"pending,omitempty"`
	// Elsewhere counts the participants that were served by another region than their own, by keys like "lyon by
	// paris".
	Elsewhere map[string]int `json:"served_elsewhere,omitempty"`
}

// Count holds the packet counters for audio or for video.
type Count struct {
	Sent      int64 `json:"sent"`      // by the publishers
	Received  int64 `json:"received"`  // by all subscribers, excluding duplicates
	Lost      int64 `json:"lost"`      // never arrived, even after retransmission
	Repaired  int64 `json:"repaired"`  // arrived as a retransmission
	Repeated  int64 `json:"repeated"`  // duplicates
	Corrupted int64 `json:"corrupted"` // failed authentication or the checksum
	Late      int64 `json:"late"`      // arrived after a packet that was sent later
	Bytes     int64 `json:"bytes"`     // received, including RTP headers
}

// Loss returns the fraction of packets that never arrived.
func (c Count) Loss() float64 {
	if c.Received+c.Lost == 0 {
		return 0
	}
	return float64(c.Lost) / float64(c.Received+c.Lost)
}

// Events counts the events that subscribers observed.
type Events struct {
	Freezes  int64         `json:"freezes"` // as browsers count them
	Frozen   time.Duration `json:"frozen"`  // total duration of the freezes
	Watched  time.Duration `json:"watched"` // total time for which videos were displayed, including Frozen
	Switches int64         `json:"switches"`
	// PLI and NACK count the requests that subscribers sent. Keyframes counts the keyframe requests that reached
	// publishers.
	PLI       int64 `json:"pli"`
	NACK      int64 `json:"nack"`
	Keyframes int64 `json:"keyframes"`
}

// Path is the one-way packet latency between two regions.
type Path struct {
	From  string `json:"from"`
	To    string `json:"to"`
	Delay Hist   `json:"delay"`
}

// Machine is the CPU time of one machine from the end of the ramp to the end of the run.
type Machine struct {
	Name  string        `json:"name"`
	Cores int           `json:"cores"`
	All   time.Duration `json:"all"` // summed over all cores
	Idle  time.Duration `json:"idle"`
	// Stolen is the time taken by other virtual machines on the same host.
	Stolen time.Duration `json:"stolen"`
	// Generator is the CPU time used by the simulated participants.
	Generator time.Duration `json:"generator"`
}

// Server is the resource usage of one node after the ramp. It is filled in by the process that starts the load
// generators.
type Server struct {
	Name   string        `json:"name"`
	Region string        `json:"region"`
	CPU    time.Duration `json:"cpu"`
	Memory int64         `json:"memory"` // resident, bytes
	// Packets counts RTP packets sent to participants.
	Packets int64 `json:"packets"`
	// Remote is set if the server's CPU time is not part of that of Result.Machines.
	Remote bool `json:"remote,omitempty"`
}

// Link is the traffic in one direction between two regions. The load generator sets only Minimum, and the process that
// started it fills in the other counters.
type Link struct {
	From    string `json:"from"`
	To      string `json:"to"`
	Bytes   int64  `json:"bytes"`
	Packets int64  `json:"packets"`
	Lost    int64  `json:"lost"`
	// Minimum is a lower bound for Bytes: the media received in the destination region, counting each packet once with
	// its RTP header. It is 0 if unknown.
	Minimum int64 `json:"minimum,omitempty"`
	// Delay is the one-way latency of the idle path. Any additional packet latency is attributed to the servers.
	Delay time.Duration `json:"delay"`
	// RTT is the round-trip time that the nodes measured under load.
	RTT time.Duration `json:"rtt"`
}

// Mark is an event on the timeline, such as a fault.
type Mark struct {
	At   time.Time `json:"at"`
	Text string    `json:"text"`
}

// Second holds the measurements of one wall-clock second.
type Second struct {
	Unix     int64 `json:"unix"`
	People   int   `json:"people"` // connected participants
	Received int64 `json:"received"`
	Lost     int64 `json:"lost"`
	Bytes    int64 `json:"bytes"`
	Frozen   int   `json:"frozen"` // how many of the Watched videos are frozen
	Watched  int   `json:"watched"`
	Delay    Hist  `json:"delay"`
	// Generator is the CPU time used by the simulated participants.
	Generator time.Duration `json:"generator"`
}

// Snapshot is the latest second of a run in progress.
type Snapshot struct {
	Second
	Planned int      `json:"planned"`
	Errors  int      `json:"errors"`
	Waiting int      `json:"waiting,omitempty"` // participants in the waiting room
	Tainted []string `json:"tainted"`
	// Turns covers the whole measurement so far.
	Turns Turns `json:"turns,omitzero"`
}

// Turns summarises the starts of the speaking turns. See Tally and Line.
type Turns struct {
	Start      Amount        `json:"start_ms"`
	FirstWord  Amount        `json:"first_word"`
	LatencyP95 time.Duration `json:"latency_p95"`
}
