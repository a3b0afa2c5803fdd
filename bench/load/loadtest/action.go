package loadtest

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"maille/bench/load/netpath"
	"maille/bench/load/wan"
)

// Verb is the kind of an Action.
type Verb string

const (
	KillNode   Verb = "kill node"
	DrainNode  Verb = "drain node"
	AddNode    Verb = "add node"
	KillLeader Verb = "kill leader"
	StarveNode Verb = "starve node"
	// The actions that restart a node are implemented in restart.go, and the disk faults in disks.go.
	StartNode     Verb = "start node"
	RestartNode   Verb = "restart node"
	UpgradeNode   Verb = "upgrade node"
	DowngradeNode Verb = "downgrade node"
	FreezeNode    Verb = "freeze node"
	DamageDisk    Verb = "damage disk"
	FillDisk      Verb = "fill disk"
	FreeDisk      Verb = "free disk"
	OpenRoom      Verb = "open room"
	PauseDisk     Verb = "pause disk"
	CloseMedia    Verb = "close media"
	OpenMedia     Verb = "open media"
	Flap          Verb = "flap"
	Cut           Verb = "cut"
	Heal          Verb = "heal"
	Loss          Verb = "loss"
	Delay         Verb = "delay"
	Rate          Verb = "rate"
	Block         Verb = "block"
	MTU           Verb = "mtu"
	Reorder       Verb = "reorder"
)

// actions lists an example of each action, for error messages and help.
var actions = []struct{ example, about string }{
	{"kill node lyon", "sends SIGKILL to a node; without a region, to the node with the most participants"},
	{"drain node lyon", "sends SIGTERM, so that the node notifies its clients and shuts down"},
	{"add node lyon", "starts an additional node"},
	{"kill leader", "sends SIGKILL to the Raft leader"},
	{"start node lyon", "restarts the last node that was killed or drained"},
	{"restart node lyon", "sends SIGTERM and restarts the node after it exits; one node at a time, once all others are healthy"},
	{"upgrade node lyon", "restarts a node, switching from the --older binary to this one"},
	{"downgrade node lyon", "restarts a node, switching from this binary to the --older one"},
	{"freeze node lyon", "suspends a node with SIGSTOP for 10 s"},
	{"starve node lyon 1/10", "leaves a node that share of one core for 20 s"},
	{"damage disk lyon", "flips bits in the stored data of a killed node"},
	{"fill disk lyon", "fills the disk that holds a node's data directory"},
	{"free disk lyon", "undoes fill disk"},
	{"pause disk lyon", "holds every write to stable storage on the region's nodes for 7 s"},
	{"close media lyon", "drops the packets between clients and the media ports of the region's nodes; needs nft"},
	{"open media lyon", "undoes close media"},
	{"open room lyon", "an additional participant creates a new room"},
	{"cut paris-lyon", "drops all packets; paris>lyon cuts one direction"},
	{"flap paris-lyon", "cuts the path for 2 s of every 8"},
	{"block paris-lyon udp", "drops the UDP between nodes; with flow instead of udp, another source port gets through"},
	{"mtu paris-lyon 1280", "silently drops larger packets"},
	{"heal paris-lyon", "undoes cut, flap, block, mtu, loss, delay, reorder and rate"},
	{"loss paris-lyon 5%", "sets the random packet loss"},
	{"delay paris-lyon 100ms", "sets the one-way latency"},
	{"reorder paris-lyon 40ms", "delays a random half of the packets by that much more, as two unequal paths do"},
	{"rate paris-lyon 5Mbit", "limits the bandwidth in each direction"},
}

// Action is a fault or another change to the mesh during a run.
type Action struct {
	Text string // as written in the scenario
	Verb Verb
	// Region is the region of the affected node, or "" for any region.
	Region string
	// From and To are the endpoints of a path. OneWay is true if only that direction is affected.
	From, To string
	OneWay   bool
	Loss     float64 // fraction
	Delay    time.Duration
	Rate     float64 // bits per second
	Filter   wan.Filter
	MTU      int // bytes
	Sharers  int // processes on the core of a starved node, including the node
}

// ParseAction parses an action such as "kill node lyon" or "loss paris-lyon 5%".
func ParseAction(text string) (Action, error) {
	words := strings.Fields(text)
	a := Action{Text: strings.Join(words, " ")}
	if len(words) >= 2 {
		switch a.Verb = Verb(words[0] + " " + words[1]); a.Verb {
		case KillNode, DrainNode, AddNode, StartNode, RestartNode, UpgradeNode, DowngradeNode, FreezeNode, DamageDisk, FillDisk, FreeDisk, OpenRoom:
			if len(words) == 3 {
				a.Region = words[2]
			}
			if len(words) <= 3 {
				return a, nil
			}
		case PauseDisk, CloseMedia, OpenMedia:
			if len(words) == 3 {
				a.Region = words[2]
				return a, nil
			}
		case StarveNode:
			if len(words) == 4 && a.parseShare(words[3]) {
				a.Region = words[2]
				return a, nil
			}
		case KillLeader:
			if len(words) == 2 {
				return a, nil
			}
		}
	}
	if len(words) < 2 {
		return a, unknownAction(text)
	}
	a.Verb = Verb(words[0])
	if !a.parsePath(words[1]) {
		return a, unknownAction(text)
	}
	switch a.Verb {
	case Cut, Flap, Heal:
		if len(words) == 2 {
			return a, nil
		}
	case Loss, Delay, Rate, Block, MTU, Reorder:
		if len(words) == 3 && a.parseValue(words[2]) {
			return a, nil
		}
	}
	return a, unknownAction(text)
}

// parsePath parses "a-b" for both directions or "a>b" for one.
func (a *Action) parsePath(s string) (ok bool) {
	if a.From, a.To, ok = strings.Cut(s, ">"); ok {
		a.OneWay = true
	} else {
		a.From, a.To, ok = strings.Cut(s, "-")
	}
	return ok && a.From != "" && a.To != "" && a.From != a.To
}

// parseShare parses a share of a core, such as "1/10".
func (a *Action) parseShare(s string) bool {
	number, found := strings.CutPrefix(s, "1/")
	var err error
	a.Sharers, err = strconv.Atoi(number)
	return found && err == nil && a.Sharers >= 1 && a.Sharers <= maxSharers
}

func (a *Action) parseValue(s string) bool {
	var err error
	switch a.Verb {
	case Loss:
		number, percent := strings.CutSuffix(s, "%")
		a.Loss, err = strconv.ParseFloat(number, 64)
		a.Loss /= 100
		return err == nil && percent && a.Loss >= 0 && a.Loss <= 1
	case Block:
		a.Filter = map[string]wan.Filter{"udp": wan.NodeUDP, "flow": wan.FixedPorts}[s]
		return a.Filter != wan.Nothing
	case MTU:
		a.MTU, err = strconv.Atoi(s)
		return err == nil && a.MTU >= minMTU && a.MTU <= netpath.DefaultMTU
	case Delay, Reorder:
		a.Delay, err = time.ParseDuration(s)
		return err == nil && a.Delay >= 0 && a.Delay <= maxDelay
	default:
		number, unit := strings.CutSuffix(s, "Mbit")
		a.Rate, err = strconv.ParseFloat(number, 64)
		a.Rate *= 1e6
		return err == nil && unit && a.Rate > 0 && a.Rate < 1e12
	}
}

// minMTU is the size that every IPv4 host must accept (RFC 791).
const minMTU = 576

// maxDelay exceeds the latency of any satellite link.
const maxDelay = 10 * time.Second

func unknownAction(text string) error {
	var examples []string
	for _, a := range actions {
		examples = append(examples, a.example)
	}
	return fmt.Errorf("invalid action %q; examples of valid actions: %s", text, strings.Join(examples, ", "))
}

// regions returns the regions that the action names.
func (a Action) regions() []string {
	if a.Region != "" {
		return []string{a.Region}
	}
	if a.From != "" {
		return []string{a.From, a.To}
	}
	return nil
}
