package sizing

import (
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"math"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"maille/bench/fasttest"
	"maille/bench/load/capacity"
	"maille/bench/load/report"
)

// The errors that a prediction may have, as fractions of the measurement.
const (
	clientTolerance = 0.10
	linkTolerance   = 0.20 // for each direction between two regions
	shareTolerance  = 0.15 // for each node's share of the packets to clients
	cpuTolerance    = 0.6  // for additional meetings; CPU time varies by a factor of two between virtual machines
)

// wakeUpTolerance is the error of the total CPU time, in cores for each node. Nodes with a few participants mostly pay for
// waking up, which a plan leaves out.
const wakeUpTolerance = 0.2

var binary = flag.String("maille", "", "binary for TestAgainstARealRun, instead of building one")

// TestAgainstARealRun measures a node with maille bench capacity, predicts meetings on four nodes in three regions,
// and runs them with maille bench run. It needs a machine that delivers the media.
func TestAgainstARealRun(t *testing.T) {
	fasttest.OnlyIfFull(t)
	if *binary == "" {
		*binary = filepath.Join(t.TempDir(), "maille")
		if out, err := exec.CommandContext(t.Context(), "go", "build", "-o", *binary, "maille/cmd/maille").CombinedOutput(); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
	}
	machine := measureNode(t)
	t.Logf("%s, which is %.2f times the reference node's speed", machine.Basis, machine.Speed)
	// The participants are in the load test's display order.
	few, fewPredicted := compareRun(t, machine, "3x3", 2, []int{0, 1, 2, 0, 1, 0})
	many, manyPredicted := compareRun(t, machine, "3x3", 6, []int{0, 1, 2, 0, 1, 0})
	compare(t, "cores for 4 more meetings", manyPredicted-fewPredicted, many-few, cpuTolerance)
	compareRun(t, machine, "speaker", 2, []int{0, 1, 2, 0, 1, 2, 0, 1, 2})
}

func compare(t *testing.T, what string, predicted, measured, tolerance float64) {
	t.Helper()
	t.Logf("%-28s predicted %7.3f, measured %7.3f: %+.1f%%", what, predicted, measured, 100*(predicted/measured-1))
	if !near(predicted, measured, tolerance) {
		t.Errorf("%s is off by more than %.0f%%", what, 100*tolerance)
	}
}

// compareRun compares the traffic and placement of identical meetings, and returns the cores of all nodes.
func compareRun(t *testing.T, machine Machine, layout string, rooms int, from []int) (cores, predicted float64) {
	t.Logf("%d meetings of %d, in the layout %s", rooms, len(from), layout)
	a := Defaults()
	a.Layout, a.TurnSeconds = layout, 2
	c := testCluster(a, machine, 2, 1, 1)
	meetings := c.open(slices.Repeat([][]int{from}, rooms))
	run := runScenario(t, c, layout, rooms, from)
	seconds := (run.LengthMS - run.RampMS) / 1000
	mbit := func(bytes int64) float64 { return float64(bytes) * 8 / 1e6 / seconds }
	var total usage
	for _, n := range c.nodes {
		total.add(n.usage, 1)
	}
	compare(t, "Mbit/s to clients", total.toClients/1e6, mbit(run.Sound.Bytes+run.Video.Bytes), clientTolerance)

	var predictedLinks, measuredLinks float64
	for from, rates := range c.between(meetings) {
		for to, rate := range rates {
			if from == to {
				continue
			}
			a, b := c.regions[from].name, c.regions[to].name
			i := slices.IndexFunc(run.Links, func(l report.Link) bool { return l.From == a && l.To == b })
			if i < 0 {
				t.Fatalf("no link from %s to %s", a, b)
			}
			compare(t, "Mbit/s from "+a+" to "+b, rate/1e6, mbit(run.Links[i].Bytes), linkTolerance)
			predictedLinks, measuredLinks = predictedLinks+rate/1e6, measuredLinks+mbit(run.Links[i].Bytes)
		}
	}
	compare(t, "Mbit/s between regions", predictedLinks, measuredLinks, linkTolerance)

	var packets float64
	for _, s := range run.Servers {
		packets, cores = packets+float64(s.Packets), cores+s.CPUSeconds/seconds
	}
	if len(run.Servers) != len(c.nodes) || len(run.Participants.Elsewhere) > 0 || c.servedElsewhere(meetings) > 0 {
		t.Fatalf("nodes %v, served elsewhere %v", run.Servers, run.Participants.Elsewhere)
	}
	slices.SortFunc(run.Servers, func(a, b report.Server) int { return strings.Compare(a.Name, b.Name) })
	for i, n := range c.nodes {
		compare(t, "share of node "+n.name, n.toClients/total.toClients, float64(run.Servers[i].Packets)/packets, shareTolerance)
	}
	compare(t, "cores", c.cores(total), cores, math.Inf(1))
	compare(t, "cores, from default figures", DefaultMachine(0, 0).cores(total, a.RelayCost), cores, math.Inf(1))
	if math.Abs(cores-c.cores(total)) > wakeUpTolerance*float64(len(c.nodes)) {
		t.Errorf("the cores are off by more than %v for each node", wakeUpTolerance)
	}
	return cores, c.cores(total)
}

// runScenario measures one round of nine speaking turns.
func runScenario(t *testing.T, c *cluster, layout string, rooms int, from []int) *report.Summary {
	scenario := fmt.Sprintf("ramp: 6s\nsettle: 6s\nduration: 18s\nturn: 2s\nrooms: %d\nindependent: true\nlayout: %s\nregions:\n", rooms, layout)
	for i, r := range c.regions {
		n := len(slices.DeleteFunc(slices.Clone(from), func(region int) bool { return region != i }))
		scenario += fmt.Sprintf("  - {name: %s, nodes: %d, people: %d, cameras: %[3]d, microphones: %[3]d}\n", r.name, r.nodes, n)
	}
	file := filepath.Join(t.TempDir(), "scenario.yaml")
	if err := os.WriteFile(file, []byte(scenario), 0o600); err != nil {
		t.Fatal(err)
	}
	s := bench[report.Summary](t, "summary.json", "run", file)
	for _, text := range slices.Concat(s.Tainted, s.Verdict.Symptoms) {
		t.Log(text)
	}
	return s
}

// bench runs a subcommand of maille bench and returns a file of its output. A missed goal or a taint is no error, because
// latency does not matter here.
func bench[T any](t *testing.T, file string, args ...string) *T {
	dir, result := t.TempDir(), new(T)
	out, err := exec.CommandContext(t.Context(), *binary, slices.Concat([]string{"bench"}, args, []string{"--out", dir})...).CombinedOutput()
	const exitNoNetwork = 3
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && exit.ExitCode() == exitNoNetwork {
		t.Skipf("%s", out)
	}
	b, err := os.ReadFile(filepath.Join(dir, file))
	if err == nil {
		err = json.Unmarshal(b, result)
	}
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return result
}

// measureNode stops its search at about the load that a node has in the scenarios.
func measureNode(t *testing.T) Machine {
	const key, secret = "sizing", "a-secret-of-at-least-32-characters"
	signal, admin := freePort(t), "127.0.0.1:"+freePort(t)
	node := exec.CommandContext(t.Context(), *binary, "serve", "--bind", "127.0.0.1", "--advertise", "127.0.0.1", "--data-dir", t.TempDir(),
		"--admin", admin, "--ports-signal", signal, "--ports-ice-tcp", "0", "--ports-media-udp", freePort(t), "--ports-link", freePort(t),
		"--ports-cluster", freePort(t), "--ports-gossip", freePort(t), "--capacity-overload", "serve", "--log-level", "error")
	node.Env, node.Stderr = append(os.Environ(), "MAILLE_KEYS="+key+": "+secret), t.Output()
	if err := node.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() {
		_ = node.Process.Kill()
		_ = node.Wait()
	}()
	for deadline := time.Now().Add(30 * time.Second); ; time.Sleep(100 * time.Millisecond) {
		res, err := http.Get("http://" + admin + "/readyz")
		if err == nil && res.Body.Close() == nil && res.StatusCode == http.StatusOK {
			break
		} else if time.Now().After(deadline) {
			t.Fatalf("the node is not ready: %v", err)
		}
	}
	r := bench[capacity.Report](t, "capacity.json", "capacity", "--target", "ws://127.0.0.1:"+signal, "--metrics", admin,
		"--api-key", key, "--api-secret", secret, "--meeting-size", "6", "--start", "12", "--max", "12", "--duration", "6s", "--slo", "loss<1%")
	if r.Meetings == 0 && len(r.Steps) > 0 { // a busy machine delays packets, which hardly changes their cost
		t.Log(r.Cause())
		r.Meetings, r.Participants = r.Steps[0].Meetings, r.Steps[0].Participants
	}
	machine, err := MeasuredMachine(r, 2, DefaultBandwidthMbit)
	if err != nil || r.Steps[0].ServerCores == 0 {
		t.Fatalf("%v: %+v", err, r)
	}
	return machine
}

// freePort keeps nothing open, so a later call can return the same port, though Linux makes that unlikely.
func freePort(t *testing.T) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	return fmt.Sprint(l.Addr().(*net.TCPAddr).Port)
}
