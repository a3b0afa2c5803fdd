package files

import (
	"context"
	"testing"
	"time"
)

func (f *fixture) isolate(name string) {
	for _, other := range names {
		f.net.Cut(name, other)
	}
}

// lyon sweeps the bucket. nice must not act on a brief suspicion, nor leave the deletion to the next periodic sweep.
func TestBucketSweepMovesAfterADelay(t *testing.T) {
	run(t, []string{"bucket"}, func(f *fixture) {
		file := f.write("paris", draft("room", "a"), []byte("text"))
		time.Sleep(2 * firstSweepDelay)
		f.isolate("lyon")
		time.Sleep(time.Second)
		f.must(f.nodes["paris"].Delete("room", Item(file)))
		time.Sleep(time.Second)
		f.stores(1)
		time.Sleep(2 * sweepChore.Delay)
		f.stores(0)
	})
}

func TestStartingNodeDoesNotSweepTheBucketAlone(t *testing.T) {
	run(t, []string{"bucket"}, func(f *fixture) {
		file := f.write("paris", draft("room", "a"), []byte("text"))
		f.kill["paris"]()
		f.isolate("paris")
		f.start("paris")
		if f.nodes["paris"].stores(file) {
			f.Error("paris sweeps the bucket before it has seen its peers")
		}
		time.Sleep(sweepChore.Delay)
		if !f.nodes["paris"].stores(file) {
			f.Error("paris does not sweep the bucket although it stays alone")
		}
	})
}

func TestBriefOutageMovesNeitherScanNorReport(t *testing.T) {
	run(t, []string{"bucket"}, func(f *fixture) {
		time.Sleep(2 * firstSweepDelay)
		f.plant("room/a-minutes.md")
		time.Sleep(indexingDelay)
		nice := f.nodes["nice"]
		nice.manager.CatchUp = func(context.Context) bool { return true }
		nice.trouble.sole.Store(&map[string]int{"brest": 1})
		f.isolate("lyon")
		for want := range 2 {
			time.Sleep(sweepChore.Delay * 2 / 3)
			_ = nice.scan()
			if listed, problems := nice.List("room"), nice.problems(); len(listed) != want || len(problems) != want {
				f.Errorf("files %v and problems %v, want %d of each", listed, problems, want)
			}
		}
	})
}
