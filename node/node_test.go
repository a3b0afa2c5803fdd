package node

import (
	"testing"
	"testing/synctest"

	"go.uber.org/goleak"

	"maille/bench/sim"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// If New fails to open any one port, it closes the ports that it has already opened.
func TestFailedNewClosesPorts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := sim.New(1)
		defer network.Close()
		host := network.Host("node-paris", "paris", "10.0.0.1")
		o := testOptions(t, host)
		cfg := o.Config
		for _, addr := range []string{
			cfg.BindAddr(cfg.Ports.Cluster), cfg.BindAddr(cfg.Ports.MediaTCP), cfg.Admin, cfg.BindAddr(cfg.Ports.Signal), cfg.BindAddr(cfg.Ports.Gossip),
		} {
			taken, err := host.Listen("tcp", addr)
			if err != nil {
				t.Fatal("after a failed New: ", err)
			}
			if _, err := New(o); err == nil {
				t.Fatalf("New succeeded although %s is in use", addr)
			}
			if err := taken.Close(); err != nil {
				t.Fatal(err)
			}
		}
		for _, after := range []string{"a failed New", "a node that never ran"} {
			n, err := New(o)
			if err != nil {
				t.Fatalf("after %s: %v", after, err)
			}
			if err := n.Close(); err != nil {
				t.Fatal(err)
			}
		}
	})
}
