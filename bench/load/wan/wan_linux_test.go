package wan

import (
	"errors"
	"net"
	"os/exec"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"

	"maille/bench/load/netpath"
)

func TestMain(m *testing.M) {
	goleak.VerifyTestMain(m)
}

// open opens a network, or skips the test if this machine does not support the emulation.
func open(t *testing.T, regions ...string) *Network {
	t.Helper()
	n, err := Open(regions, 1)
	if errors.Is(err, ErrUnavailable) {
		t.Skip(err)
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(n.Close)
	return n
}

func TestPathsMatchProfile(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	n := open(t, "paris", "lyon", "marseille")
	for _, name := range []string{"france", "bad"} {
		p, err := ProfileNamed(name)
		if err != nil {
			t.Fatal(err)
		}
		n.Apply(p)
		all, err := n.Calibrate(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		if len(all) != 6 {
			t.Errorf("%d paths, want 6", len(all))
		}
		for _, m := range all {
			t.Log(m)
			// A busy machine delays packets, so only large deviations fail the test.
			if m.Delay < m.Path.Delay || m.Delay > m.Expected+20*time.Millisecond {
				t.Errorf("%v, want %v", m, m.Expected)
			}
			if m.Path.Loss > 0 && m.Loss == 0 || m.Loss > 3*m.Path.Loss+0.01 {
				t.Errorf("%v, want %v", m, m.Path.Loss)
			}
		}
	}
}

func TestProcessRunsInRegionNamespace(t *testing.T) {
	n := open(t, "paris", "lyon")
	var out strings.Builder
	cmd := exec.Command("ip", "-brief", "address")
	cmd.Stdout = &out
	if err := n.Region("lyon").Start(cmd); err != nil {
		t.Fatal(err)
	}
	if err := cmd.Wait(); err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(out.String(), "198.18.2.1/32") {
		t.Errorf("the addresses in lyon are %s", &out)
	}
}

func TestCutDropsOneDirection(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	n := open(t, "paris", "lyon")
	if err := n.Cut("paris", "lyon", true); err != nil {
		t.Fatal(err)
	}
	if err := n.Change("lyon", "paris", func(p *netpath.Path) { p.Delay = time.Millisecond }); err != nil {
		t.Fatal(err)
	}
	all, err := n.Calibrate(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	for _, m := range all {
		if want := m.From == "paris"; (m.Loss == 1) != want {
			t.Errorf("%v, but only what paris sends should be lost", m)
		}
	}
	if _, traffic, _ := n.Path("paris", "lyon"); traffic.Cut != probes {
		t.Errorf("%+v, want %d cut", traffic, probes)
	}
}

// A server has its own address, which clients can reach from every region.
func TestServersAreReachableFromAllRegions(t *testing.T) {
	n := open(t, "paris", "lyon")
	paris := n.Region("paris")
	addr := net.JoinHostPort(paris.ServerIP(3), "7880")
	var l net.Listener
	if err := paris.Do(func() (err error) { l, err = net.Listen("tcp4", addr); return err }); err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	for _, from := range []string{"paris", "lyon"} {
		c, err := n.Region(from).Dial(t.Context(), "tcp4", addr)
		if err != nil {
			t.Errorf("from %s: %v", from, err)
			continue
		}
		// Clients offer this address as an ICE candidate, so it must be one that they can discover on an interface.
		if got, want := c.LocalAddr().(*net.TCPAddr).IP.String(), n.Region(from).ClientIP(); got != want {
			t.Errorf("from %s the address is %s, want %s", from, got, want)
		}
		_ = c.Close()
	}
}
