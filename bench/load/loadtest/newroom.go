package loadtest

import (
	"context"
	"fmt"
	"sync"
	"time"

	"maille/bench/load"
	"maille/bench/load/result"
)

// openRoomTimeout is how long a participant keeps trying to create a new room.
const openRoomTimeout = 8 * time.Second

// openRoom starts an additional participant that joins a new room, and records whether it succeeds.
func (r *run) openRoom(ctx context.Context, a Action, wg *sync.WaitGroup) error {
	i := 0
	for r.s.Regions[i].Name != a.Region {
		if i++; i == len(r.s.Regions) {
			return fmt.Errorf("specify a region, for example: %s lyon", a.Text)
		}
	}
	r.mu.Lock()
	r.opened++
	name := fmt.Sprintf("new-%d", r.opened)
	r.mu.Unlock()
	p := load.Plan{Seed: r.s.Seed, Key: r.mesh.key, Regions: r.s.RegionNames(), Duration: openRoomTimeout, Groups: []load.Group{{
		Region: a.Region, URL: "ws://" + r.balancers[i].addr(), Room: name, People: 1,
	}}}
	joiner, err := startAgent(r.o.Binary, name, r.o.Logs, r.net.Region(a.Region), order{Plan: p}, 1)
	if err != nil {
		return err
	}
	wg.Go(func() {
		defer context.AfterFunc(ctx, func() { _ = joiner.in.Close() })()
		res, err := joiner.read(func(*result.Snapshot) {})
		switch {
		case err != nil:
			r.reportFailure(ctx, a, err)
		case res.People.Joined == 1:
			r.mark("opened a new room in %s after %d ms", a.Region, res.Join.Max().Milliseconds())
		default:
			r.mu.Lock()
			r.openFailures++
			r.mu.Unlock()
			r.mark("failed to open a new room in %s: %v", a.Region, res.People.Errors)
		}
	})
	return nil
}
