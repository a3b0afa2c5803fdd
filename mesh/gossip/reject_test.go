package gossip

import (
	"bytes"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"maille/mesh"
	"maille/mesh/view"
)

func TestNodesWithOtherKeysStayOut(t *testing.T) {
	bubble(t, 10*time.Millisecond, func(t *testing.T, c *cluster) {
		c.start(2)
		c.until("convergence", time.Minute, func() bool { return c.sees(0, 0, 1) && c.sees(1, 0, 1) })
		stranger := func(change func(*Config)) *Gossip {
			i := len(c.hosts)
			cfg := c.config(i, c.host())
			change(&cfg)
			g, err := Start(cfg)
			if err != nil {
				t.Fatal(err)
			}
			return g
		}
		for what, g := range map[string]*Gossip{
			"another key":     stranger(func(cfg *Config) { cfg.Keys = [][]byte{key2} }),
			"no key":          stranger(func(cfg *Config) { cfg.Keys, cfg.Plaintext = nil, true }),
			"another cluster": stranger(func(cfg *Config) { cfg.Cluster = "staging" }),
		} {
			time.Sleep(20 * time.Second)
			if n := len(g.Snapshot().Nodes); n != 1 {
				t.Errorf("%s: it learned of %d nodes", what, n-1)
			}
			if !c.sees(0, 0, 1) || !c.sees(1, 0, 1) {
				t.Errorf("%s: it got in: %s", what, describe(c.nodes[0].Snapshot()))
			}
			g.Close()
		}
	})
}

// Within 3 s, a node that cannot find any peers logs a message that names the misconfigured setting.
func TestIsolatedNodeLogsReason(t *testing.T) {
	bubble(t, 10*time.Millisecond, func(t *testing.T, c *cluster) {
		c.start(1)
		c.net.Host("silent", "away", "10.9.9.8")
		c.net.Isolate("silent") // simulates a firewall that drops packets
		for _, tt := range []struct {
			what   string
			change func(*Config)
			want   string
		}{
			{"another key", func(cfg *Config) { cfg.Keys = [][]byte{key2} }, "uses different gossip_keys"},
			{"another cluster", func(cfg *Config) { cfg.Cluster = "staging" }, `does not belong to cluster \"staging\"`},
			{"another port", func(cfg *Config) { cfg.Seeds = []string{ip(0) + ":7999"} }, "seed " + ip(0) + ":7999 refused the connection"},
			{"another host", func(cfg *Config) { cfg.Seeds = []string{"10.9.9.9:7946"} }, "no response from seeds 10.9.9.9:7946"},
			{"a firewall", func(cfg *Config) { cfg.Seeds = []string{"10.9.9.8:7946"} }, "no response from seeds 10.9.9.8:7946"},
		} {
			cfg := c.config(len(c.hosts), c.host())
			cfg.Seeds = []string{ip(0) + ":7946"}
			var log bytes.Buffer
			cfg.Log = slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelWarn}))
			tt.change(&cfg)
			start := time.Now()
			g, err := Start(cfg)
			if err != nil {
				t.Fatal(err)
			}
			time.Sleep(3*time.Second - time.Since(start))
			g.Close()
			if n := strings.Count(log.String(), "this node has no peers"); n != 1 || !strings.Contains(log.String(), tt.want) {
				t.Errorf("%s: logged %s, want once %q", tt.what, &log, tt.want)
			}
		}
	})
}

func TestStartRejectsInvalidConfig(t *testing.T) {
	bubble(t, 0, func(t *testing.T, c *cluster) {
		h := c.host()
		try := func(change func(*Config)) error {
			cfg := c.config(0, h)
			change(&cfg)
			g, err := Start(cfg)
			if err == nil {
				g.Close()
			}
			return err
		}
		if err := try(func(cfg *Config) { cfg.Keys = nil }); !errors.Is(err, ErrNoKey) {
			t.Errorf("no key: %v", err)
		}
		for what, change := range map[string]func(*Config){
			"a key of 5 bytes":   func(cfg *Config) { cfg.Keys = [][]byte{[]byte("short")} },
			"no name":            func(cfg *Config) { cfg.Self.Name = "" },
			"no port":            func(cfg *Config) { cfg.BindAddr = "10.0.0.1" },
			"not our address":    func(cfg *Config) { cfg.BindAddr = "10.9.9.9:7946" },
			"metadata too large": func(cfg *Config) { cfg.Self.Link = string(slices.Repeat([]byte("x"), 600)) },
			"a line break":       func(cfg *Config) { cfg.Self.Region = "paris\nlyon" },
		} {
			if err := try(change); err == nil {
				t.Errorf("%s: started", what)
			}
		}
	})
}

func TestStartReportsPortInUse(t *testing.T) {
	cfg := Config{Self: view.Node{Name: "n0"}, BindAddr: "127.0.0.1:0", Keys: [][]byte{key1}, Log: quiet}
	g, err := Start(cfg)
	if err != nil {
		t.Fatal(err)
	}
	defer g.Close()
	cfg.BindAddr = g.Addr()
	_, err = Start(cfg)
	if _, ok := errors.AsType[*mesh.PortInUseError](err); !ok {
		t.Errorf("second on %s: %v", g.Addr(), err)
	}
}

func TestNameOfLiveNodeCannotBeTaken(t *testing.T) {
	bubble(t, 10*time.Millisecond, func(t *testing.T, c *cluster) {
		c.start(3)
		c.until("convergence", time.Minute, func() bool { return c.sees(0, 0, 1, 2) && c.sees(1, 0, 1, 2) && c.sees(2, 0, 1, 2) })
		cfg := c.config(3, c.host())
		cfg.Self.Name = "n1"
		_, err := Start(cfg)
		var taken *NameTakenError
		if !errors.As(err, &taken) || taken.Addr != ip(1)+":7946" {
			t.Fatalf("second n1: %v", err)
		}
		for range 10 {
			time.Sleep(time.Second)
			if n, _ := c.nodes[0].Snapshot().Node("n1"); n.Link != ip(1)+":7883" || !c.sees(1, 0, 1, 2) {
				t.Fatalf("the name was taken over: %+v", n)
			}
		}
		// Some time after a node has died, a node at another address may use its name.
		c.net.Kill(hostName(1))
		c.until("n1 dead", 10*time.Second, func() bool { return c.sees(0, 0, 2) && c.sees(2, 0, 2) })
		time.Sleep(nameReclaimAfter)
		g, err := Start(cfg)
		if err != nil {
			t.Fatal(err)
		}
		c.nodes = append(c.nodes, g)
		c.until("n1 at its new address", 10*time.Second, func() bool {
			n, _ := c.nodes[0].Snapshot().Node("n1")
			return n.Link == ip(3)+":7883"
		})
	})
}
