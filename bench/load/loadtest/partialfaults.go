package loadtest

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"strings"
	"sync"
	"time"

	"maille/node/config"
)

const (
	// A flapping path is down for flapDown of each flapPeriod.
	flapDown, flapPeriod = 2 * time.Second, 8 * time.Second
	// diskPause is that of a storage network's failover, and exceeds all of Raft's timeouts.
	diskPause = 7 * time.Second
)

// flap cuts one direction of a path again and again, until it is healed or cut for good.
func (r *run) flap(ctx context.Context, from, to string, wg *sync.WaitGroup) {
	ctx, cancel := context.WithCancel(ctx)
	done := make(chan struct{})
	r.flapping[[2]string{from, to}] = func() {
		cancel()
		<-done
	}
	wg.Go(func() {
		defer close(done)
		for down := true; ; down = !down {
			_ = r.net.Cut(from, to, down) // the scenario's regions have been checked
			select {
			case <-time.After(map[bool]time.Duration{true: flapDown, false: flapPeriod - flapDown}[down]):
			case <-ctx.Done():
				return
			}
		}
	})
}

// setMediaPorts drops or admits the packets to and from the media ports of a region's nodes. Their own clients share
// their network namespace, so the emulated WAN never sees those packets.
func (r *run) setMediaPorts(a Action) error {
	rules := "add table ip media\ndelete table ip media\n"
	if a.Verb == CloseMedia {
		ports, nodes := config.Default().Ports, r.net.Region(a.Region).ServerIP(0)+"/24"
		closed := fmt.Sprintf("{ %d, %d, %d }", ports.MediaUDP, ports.MediaTCP, turnPort)
		rules += fmt.Sprintf(`table ip media {
			chain incoming { type filter hook input priority 0
				ip daddr %[1]s meta l4proto { tcp, udp } th dport %[2]s drop
				ip saddr %[1]s meta l4proto { tcp, udp } th sport %[2]s drop
			}
		}`, nodes, closed)
		rules += "\n"
	}
	rules = strings.ReplaceAll(rules, "ip media", "ip media_"+a.Region)
	for _, name := range r.net.Names() {
		if err := r.net.Region(name).Do(func() error { return nft(rules) }); err != nil {
			return err
		}
	}
	r.mark("%s", a.Text)
	return nil
}

func nft(rules string) error {
	cmd := exec.Command("nft", "-f", "-")
	cmd.Stdin = strings.NewReader(rules)
	switch out, err := cmd.CombinedOutput(); {
	case errors.Is(err, exec.ErrNotFound):
		return errors.New("the nft command was not found; install it with:  apt-get install nftables")
	case err != nil:
		return fmt.Errorf("nft: %w: %s", err, firstLine(string(out)))
	}
	return nil
}

// gateDisks must be called before the nodes start.
func (r *run) gateDisks() error {
	r.disks = make(map[string]*syncGate)
	for _, f := range r.s.Faults {
		region := f.Action.Region
		if f.Action.Verb != PauseDisk || r.disks[region] != nil {
			continue
		}
		gate := new(syncGate)
		if err := r.net.Region(region).Do(gate.install); err != nil {
			return fmt.Errorf("%s needs Linux 5.5 with seccomp: %w", f.Do, err)
		}
		r.disks[region] = gate
	}
	return nil
}
