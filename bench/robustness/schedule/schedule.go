// Package schedule generates, prints, parses and shrinks the steps of a simulated run. It does no I/O.
package schedule

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"
)

// Op is what a step does. A step that does not apply when its time comes is skipped, so every subset of a schedule is
// a schedule.
type Op string

// Actions of the user Target.
const (
	Join      Op = "join"   // opens a page in region Arg, leaving any earlier page open
	Reload    Op = "reload" // leaves and joins
	Leave     Op = "leave"
	Vanish    Op = "vanish" // closes the page without telling the server
	Publish   Op = "publish"
	Unpublish Op = "unpublish"
	Camera    Op = "camera" // publishes the camera, or removes it
	Mute      Op = "mute"
	Unmute    Op = "unmute"
	Chat      Op = "chat" // sends reliable messages for the step's duration
)

// Calls of the backend, about the user Target if they concern one.
const (
	HostMute     Op = "host-mute"
	SetRole      Op = "set-role" // sets an attribute to Arg, or deletes it
	SetMetadata  Op = "set-metadata"
	Demote       Op = "demote" // removes a permission
	Move         Op = "move"
	Remove       Op = "remove"
	SendData     Op = "send-data"
	RoomMetadata Op = "room-metadata"
	DeleteRoom   Op = "delete-room" // Target joins as soon as the call returns
	ClaimPIN     Op = "claim-pin"   // on two nodes concurrently
	RevokeKey    Op = "revoke-key"
)

// Faults of the user Target, for the step's duration.
const (
	CutSocket   Op = "cut-socket"   // closes the WebSocket and refuses new ones
	StallSocket Op = "stall-socket" // silently drops signalling
	Offline     Op = "offline"      // drops signalling and media
)

// Faults of a node, for the step's duration. Target is a node's name, Leader, or a user, meaning that user's media node.
const (
	Kill       Op = "kill"      // the process dies and its connections are reset
	PowerOff   Op = "power-off" // the host disappears silently
	Freeze     Op = "freeze"
	Overload   Op = "overload" // the node measures a shortage of CPU, but runs at full speed
	Drain      Op = "drain"
	Stop       Op = "stop"        // drains briefly and shuts down
	Partition  Op = "partition"   // from all other nodes, but not from clients or the backend
	BlockMedia Op = "block-media" // clients cannot reach its media port, but signalling and links work
	OneWay     Op = "one-way"     // drops what Target sends to node Arg
	LoseQuorum Op = "lose-quorum" // kills a majority of the voters, sparing Target
	Skew       Op = "skew"        // the clock is off by the step's duration throughout the run
	AddNode    Op = "add-node"
	RemoveNode Op = "remove-node" // stops for good, if three nodes remain
)

// Leader is the Target that stands for the current Raft leader.
const Leader = "leader"

// Step is one action, call or fault.
type Step struct {
	At          time.Duration
	Op          Op
	Target, Arg string
	For         time.Duration
}

// Schedule describes a run.
type Schedule struct {
	// Seed drives the network, the load balancer and the clients' retry jitter.
	Seed  uint64
	Nodes int
	// Latency is the one-way delay between regions.
	Latency time.Duration
	// Quiet is the minimum time from the end of the last step to the final observation.
	Quiet time.Duration
	Steps []Step
}

// String returns the form that Parse reads.
func (s Schedule) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "seed %d nodes %d latency %v quiet %v\n", s.Seed, s.Nodes, s.Latency, s.Quiet)
	for _, step := range s.Steps {
		fmt.Fprintf(&b, "%-7v %-13s %-6s %-6s %v\n", step.At, step.Op, cmp.Or(step.Target, "-"), cmp.Or(step.Arg, "-"), step.For)
	}
	return b.String()
}

// duration scans a time.Duration.
type duration struct{ *time.Duration }

func (d duration) Scan(state fmt.ScanState, _ rune) error {
	token, err := state.Token(true, nil)
	if err == nil {
		*d.Duration, err = time.ParseDuration(string(token))
	}
	return err
}

// Parse reads a schedule. Lines that start with # are comments.
func Parse(text string) (s Schedule, err error) {
	for line := range strings.Lines(text) {
		switch line = strings.TrimSpace(line); {
		case line == "" || line[0] == '#':
		case s.Nodes == 0:
			_, err = fmt.Sscanf(line, "seed %d nodes %d latency %v quiet %v", &s.Seed, &s.Nodes, duration{&s.Latency}, duration{&s.Quiet})
		default:
			var step Step
			_, err = fmt.Sscan(line, duration{&step.At}, &step.Op, &step.Target, &step.Arg, duration{&step.For})
			step.Target, step.Arg = parseField(step.Target), parseField(step.Arg)
			s.Steps = append(s.Steps, step)
		}
		if err != nil {
			return s, fmt.Errorf("schedule: line %q: %w", line, err)
		}
	}
	return s, nil
}

// parseField reads a Target or an Arg, in which a dash stands for the empty string.
func parseField(text string) string {
	if text == "-" {
		return ""
	}
	return text
}

// Shrink removes steps for as long as the schedule still fails, in chunks of decreasing size.
func Shrink(s Schedule, fails func(Schedule) bool) Schedule {
	for size := max(len(s.Steps)/4, 1); size > 0; size /= 2 {
		for end := len(s.Steps); end > 0; end -= size {
			shorter := s
			shorter.Steps = slices.Concat(s.Steps[:max(end-size, 0)], s.Steps[end:])
			if fails(shorter) {
				s = shorter
			}
		}
	}
	return s
}
