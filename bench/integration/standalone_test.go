package integration

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/sim"
	"maille/mesh/identity"
	"maille/node"
	"maille/node/config"
	"maille/node/standalone"
)

// serveAlone starts a node as maille serve does when it is given nothing but API keys.
func (c *Cluster) serveAlone(m *Member, dir string) config.Config {
	c.t.Helper()
	cfg := config.Default()
	cfg.Name, cfg.Region, cfg.Cluster, cfg.Bind, cfg.DataDir = m.Name, m.Region, "scenario", m.Host.IP().String(), dir
	cfg.Keys = map[string]string{apiKey: apiSecret}
	cfg, err := standalone.Complete(c.t.Context(), cfg)
	check(c.t, err)
	if !cfg.Standalone() {
		c.t.Skip("this machine is a node of a mesh")
	}
	_, err = standalone.Prepare(cfg)
	check(c.t, err)
	id, err := identity.LoadRenewed(cfg.CertsDir, cfg.RenewedCert())
	check(c.t, err)
	m.options = node.Options{
		Config: cfg, Identity: id, Net: ProcessNet{m.Host, &m.killed}, HostIPs: []net.IP{m.Host.IP()},
		Log: slog.New(panicWatch{logger().Handler(), c}), CPU: func() float64 { return 0 },
	}
	c.Restart(m)
	return cfg
}

// One server grows to three regions during a meeting. It finds the others after a restart although it has no seeds, does
// not bootstrap again when it loses its store, and is finally lost, although it is the only seed of the others.
func TestOneServerGrows(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		c := &Cluster{t: t, Net: sim.New(1), Nodes: make(map[string]*Member)}
		t.Cleanup(c.Close)
		c.Net.Default(sim.Path{Delay: 5 * time.Millisecond})
		machine := func(name string) *Member {
			c.Nodes[name] = &Member{Name: name, Region: name, Host: c.Net.Host("node-"+name, name, fmt.Sprintf("10.0.%d.1", len(c.Nodes)+1))}
			return c.Nodes[name]
		}
		paris := machine("paris")
		first := c.serveAlone(paris, dir)
		c.ready(1)
		ann := c.Join("paris", "standup", "ann")
		audio := ann.PublishAudio(20)

		ca, err := identity.LoadCA(first.CertsDir)
		check(t, err)
		c.change = func(o *node.Options) { o.Config.GossipKeys = first.GossipKeys }
		for _, name := range []string{"lyon", "marseille"} {
			c.open(machine(name), ca, first.Share(name, name, false).Seeds, 0)
		}
		threeVoters := func(what string) {
			t.Helper()
			c.waitFor(time.Minute, what, func() bool {
				time.Sleep(time.Second)
				s := c.Status("paris")
				return len(s.Nodes) == 3 && s.RestartRisk == ""
			})
		}
		threeVoters("growth")
		c.Join("marseille", "standup", "bob").WaitPackets(audio.Info.Sid, 10)
		ann.Stays()
		c.Part(c.Join("lyon", "board", "eve"))

		for _, storeLost := range []bool{false, true} {
			c.Stop(paris)
			if storeLost {
				check(t, os.Remove(filepath.Join(dir, "raft.db")))
			}
			if cfg := c.serveAlone(paris, dir); cfg.BootstrapExpect != 0 {
				t.Fatal("paris may bootstrap a second cluster")
			}
			ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
			line, err := paris.Node.WaitMembers(ctx, 3)
			if cancel(); err != nil {
				t.Fatalf("paris waits for the others to find it: %s", line)
			}
			threeVoters("restart")
		}

		c.Kill("paris")
		time.Sleep(5 * time.Second)
		c.Stop(c.Nodes["marseille"])
		c.Restart(c.Nodes["marseille"])
		c.waitFor(time.Minute, "a leader without paris", func() bool {
			time.Sleep(time.Second)
			s := c.Status("marseille")
			return s.Quorum && s.Leader != "" && s.Leader != "paris"
		})
		late := c.Join("marseille", "board", "dan")
		late.Wait("eve", func() bool { return late.Participants()["eve"] != nil })
	})
}
