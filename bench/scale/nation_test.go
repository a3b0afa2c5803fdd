//go:build unix

package scale

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"maille/bench/load/france"
	"maille/bench/sim"
	maille "maille/node"
	adminpb "maille/proto/admin"
)

const (
	// accessDelay is the one-way latency from a user to the data centre of their region.
	accessDelay = 5 * time.Millisecond
	// nationResolution is the interval at which the network delivers packets, which adds half of it to the latencies.
	nationResolution = 4 * time.Millisecond
	// votersInterval is long, because asking every node for its status is expensive.
	votersInterval = 2 * time.Second

	// docs/capacity.md assumes 40,000 participants in 7,000 meetings at the busiest time: 2 in 7 have 10 participants, and
	// the others 4. On a Monday morning, all of them are assumed to start in the five minutes around the hour.
	peakMeetings, peakTime     = 7000, 5 * time.Minute
	smallMeeting, largeMeeting = 4, 10
	largeShare                 = 2.0 / 7
	// homeShare of a meeting's guests are in its host's region, and the others anywhere.
	homeShare = 0.75
	// nationalNodes is the size that carries that peak. A smaller cluster gets its share.
	nationalNodes = 54
)

// nation is a cluster in the regions of France.
type nation struct {
	*day
	places []france.Region // in the order of day.regions
	lost   france.Region
	random *rand.Rand
	logs   *logCounter
	due    float64 // meetings that should have started
}

// startNation starts a cluster that grows from one node in Paris. The leader's region thereby has the most users.
// With fewer nodes than regions, two of its regions are overseas.
func startNation(t *testing.T, nodes int) *nation {
	n := &nation{random: rand.New(rand.NewPCG(1, 1)), logs: &logCounter{lines: make(map[string]int)}}
	if n.places = france.Regions; nodes < len(n.places) {
		overseas := slices.IndexFunc(n.places, func(r france.Region) bool { return r.Overseas })
		n.places = slices.Concat(n.places[:min(nodes-2, overseas)], n.places[overseas:overseas+2])
	}
	var regions []string
	for _, r := range n.places {
		regions = append(regions, r.Capital)
	}
	network := sim.New(1)
	network.Resolution(nationResolution)
	n.day = startCluster(t, network, nodes, regions, func(o *maille.Options) {
		if o.Config.BootstrapExpect = 0; o.Config.Name == "paris-0" {
			o.Config.BootstrapExpect, o.Config.Seeds = 1, nil
		}
		o.Log = slog.New(slog.NewMultiHandler(o.Log.Handler(), n.logs))
		here := regionOf(o.Config.Name)
		for i, r := range n.places {
			network.Path(here.Capital, r.Capital, sim.Path{Delay: france.Delay(here, r)})
			network.Path("node-"+o.Config.Name, clientsHost(i), sim.Path{Delay: accessDelay + france.Delay(here, r)})
		}
	})
	return n
}

func regionOf(node string) france.Region {
	capital, _, _ := strings.Cut(node, "-")
	return france.Regions[slices.IndexFunc(france.Regions, func(r france.Region) bool { return r.Capital == capital })]
}

// anyRegion returns a region with a probability that is proportional to its population.
func (n *nation) anyRegion() *region {
	for {
		if i := n.random.IntN(len(n.regions)); n.random.Float64() < n.places[i].Population/n.places[0].Population {
			return n.regions[i]
		}
	}
}

// rush starts meetings at the peak rate for a period. All participants of a meeting join simultaneously, so their
// regions race to open its room.
func (n *nation) rush(period time.Duration) {
	for range period / arrivalInterval {
		n.due += peakMeetings * float64(arrivalInterval) / float64(peakTime) * float64(len(n.Nodes)) / nationalNodes
		for n.rooms < int(n.due) {
			n.rooms++
			home, size := n.anyRegion(), smallMeeting
			if n.random.Float64() < largeShare {
				size = largeMeeting
			}
			n.join(n.rooms, home)
			for range size - 1 {
				if n.random.Float64() < homeShare {
					n.join(n.rooms, home)
				} else {
					n.join(n.rooms, n.anyRegion())
				}
			}
		}
		time.Sleep(arrivalInterval)
	}
}

// loseRegion cuts the power of a data centre. The load balancer sends its users to the nearest other one from then on.
func (n *nation) loseRegion(lost france.Region) {
	others := slices.DeleteFunc(slices.Clone(n.places), func(r france.Region) bool { return r == lost })
	nearest := slices.MinFunc(others, func(a, b france.Region) int { return cmp.Compare(france.Delay(lost, a), france.Delay(lost, b)) })
	n.lost = lost
	r := n.regions[slices.Index(n.places, lost)]
	r.standIn.Store(n.regions[slices.Index(n.places, nearest)])
	for _, m := range r.nodes {
		n.Kill(m.Name)
	}
}

// localStatus returns what a node says about itself.
func (n *nation) localStatus(node string) *adminpb.StatusResponse {
	s, _ := n.Nodes[node].Node.Admin().Status(context.Background(), &adminpb.StatusRequest{LocalOnly: true}) // cannot fail
	return s
}

// awaitCentralVoters waits until five running nodes are voters, in five metropolitan regions.
func (n *nation) awaitCentralVoters(timeout time.Duration) (voters []string) {
	n.t.Helper()
	for deadline := time.Now().Add(timeout); ; time.Sleep(votersInterval) {
		voters = nil
		regions := make(map[france.Region]bool)
		for _, name := range slices.Sorted(maps.Keys(n.Nodes)) {
			r := regionOf(name)
			if r == n.lost {
				continue
			}
			if role := n.localStatus(name).Nodes[0].Raft; role == "voter" || role == "leader" {
				voters = append(voters, name)
				if !r.Overseas {
					regions[r] = true
				}
			}
		}
		if len(voters) == 5 && len(regions) == 5 {
			return voters
		}
		if time.Now().After(deadline) {
			n.t.Fatalf("after %v, the voters are %v; want running nodes in five metropolitan regions", timeout, voters)
		}
	}
}

// logCounter is a slog.Handler that counts the warnings and errors of all nodes, by message.
type logCounter struct {
	mu    sync.Mutex // guards lines
	lines map[string]int
}

func (l *logCounter) Enabled(_ context.Context, level slog.Level) bool {
	return level >= slog.LevelWarn
}
func (l *logCounter) WithAttrs([]slog.Attr) slog.Handler { return l }
func (l *logCounter) WithGroup(string) slog.Handler      { return l }

func (l *logCounter) Handle(_ context.Context, r slog.Record) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lines[r.Message]++
	return nil
}

// take returns the lines since the previous call, and a description of them.
func (l *logCounter) take() (total int, byMessage string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, message := range slices.Sorted(maps.Keys(l.lines)) {
		total += l.lines[message]
		byMessage += fmt.Sprintf("\n%6d %s", l.lines[message], message)
	}
	clear(l.lines)
	return total, byMessage
}
