package files

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"maille/bench/fasttest"
	"maille/node/blob"
	"maille/node/egress"

	"google.golang.org/grpc/codes"
)

func TestDrainHandsFilesOver(t *testing.T) {
	run(t, storages[:2], func(f *fixture) {
		long, late := strings.Repeat("0123456789", blockSize/8), draft("room", "late")
		f.write("paris", draft("room", "a"), []byte(long))
		f.nodes["paris"].Drain(f.Context(), 0)
		f.write("paris", late, []byte("finished during the shutdown"))
		f.must(f.nodes["paris"].Close())
		f.kill["paris"]()
		f.nodes["lyon"].Drain(f.Context(), 0)
		f.kill["lyon"]()
		if f.read("nice", late, codes.OK); f.read("nice", draft("room", "a"), codes.OK) != long || len(f.nodes["nice"].List("room")) != 2 {
			f.Error("the copies differ from the files")
		}

		f.must(f.nodes["nice"].DeleteAll("room"))
		f.start("paris")
		f.start("lyon")
		time.Sleep(2 * firstSweepDelay)
		f.stores(0)
	})
}

func TestRollingRestartsMakeOneCopy(t *testing.T) {
	run(t, storages[:1], func(f *fixture) {
		f.write("lyon", draft("room", "a"), []byte("text"))
		for _, name := range append(names, names...) {
			f.nodes[name].Drain(f.Context(), 0)
			f.nodes[name].Undrain()
			time.Sleep(time.Second)
		}
		f.stores(2)
	})
}

func TestStrandedFilesAreReported(t *testing.T) {
	run(t, storages[:1], func(f *fixture) {
		d := draft("room", "a")
		d.Regions = []string{"paris"}
		f.write("paris", d, []byte("text"))
		if f.nodes["paris"].Drain(f.Context(), 0); f.nodes["paris"].blobs.Backlog().Stuck != 1 {
			f.Error("the drain reports no remaining file")
		}
		f.stores(1)
		f.kill["paris"]()
		time.Sleep(sweepInterval)
		if p := f.nodes["lyon"].problems(); len(p) != 1 || !strings.Contains(p[0].Text, "only on the disk of paris") {
			f.Errorf("problems: %v", p)
		}
		if f.start("paris"); f.nodes["lyon"].problems() != nil {
			f.Error("the problem outlasts the node's return")
		}
	})
}

// wipe restarts a node without its files. Its index returns from the other nodes.
func (f *fixture) wipe(name string) {
	f.kill[name]()
	f.must(os.RemoveAll(filepath.Join(f.dir, name, "scope")))
	f.start(name)
}

// awaitCopies waits until no node is copying, as `maille status --wait-restart` does.
func (f *fixture) awaitCopies() {
	for _, s := range f.nodes {
		for s.blobs.Copying() > 0 {
			time.Sleep(10 * time.Millisecond)
		}
	}
}

// Whatever is written and deleted, the disks can be replaced one at a time.
func TestDisksAreReplacedInTurn(t *testing.T) {
	fasttest.SkipShortUnlessFull(t)
	for seed := range uint64(4) {
		run(t, storages[:1], func(f *fixture) {
			random, want := rand.New(rand.NewPCG(seed, 0)), make(map[string]string)
			for step := range 25 {
				node, group := names[random.IntN(len(names))], fmt.Sprint("g", random.IntN(8))
				if random.IntN(2) == 0 {
					group = Edited.Of(group + "e")
				}
				switch text, known := want[group]; random.IntN(5) {
				case 0:
					f.awaitCopies()
					f.wipe(node)
				case 1:
					if known && text != "" {
						f.must(f.nodes[node].Delete("room", Item(draft("room", group).file())))
						want[group] = ""
						time.Sleep(time.Second)
					}
				default:
					if !known || text != "" {
						want[group] = strings.Repeat(fmt.Sprint(step, " "), 1+random.IntN(blob.SegmentSize))
						f.write(node, draft("room", group), []byte(want[group]))
					}
				}
			}
			f.awaitCopies()
			f.kill[names[seed%2]]()
			for group, text := range want {
				if got, err := f.nodes["paris"].Read(f.Context(), draft("room", group)); string(got) != text {
					f.Errorf("seed %d: %s has %d bytes instead of %d: %v", seed, group, len(got), len(text), err)
				}
			}
			f.must(f.nodes["paris"].DeleteAll("room"))
			f.start(names[seed%2])
			time.Sleep(2 * firstSweepDelay)
			f.stores(0)
		})
	}
}

// A file whose other node stays down gets a new copy, but not during a mere restart.
func TestCopiesAreReplaced(t *testing.T) {
	run(t, storages[:1], func(f *fixture) {
		paris := f.nodes["paris"]
		file := f.write("paris", draft("room", "a"), []byte("text"))
		time.Sleep(lossTimeout)
		f.kill[paris.copiesOf(file)[1].Node]()
		if time.Sleep(lossTimeout - time.Minute); paris.blobs.Copying() != 1 || paris.Safe(file) {
			f.Error("a restart is safe while the second copy is down")
		}
		f.stores(2)
		if time.Sleep(2 * time.Minute); paris.blobs.Copying() != 0 || !paris.Safe(file) {
			f.Errorf("the file is on %v", paris.copiesOf(file))
		}
		f.stores(3)
	})
}

func TestChunksAreNeededUntilARecordingHasTwoCopies(t *testing.T) {
	run(t, storages[:1], func(f *fixture) {
		const name = "scope/meetings/room/" + recordingFile
		want := func(when, node string, want egress.Safety) {
			if got := f.nodes[node].SafetyOf(f.Context(), "room", name); got != want {
				f.Errorf("%s: %s says %v, want %v", when, node, got, want)
			}
		}
		want("before it is listed", "lyon", egress.AtRisk)
		f.nodes["lyon"].draining.Store(true) // so that they refuse copies
		f.nodes["nice"].draining.Store(true)
		f.record("paris", recordingFile, "whole", time.Minute, 2)
		want("with one copy", "lyon", egress.AtRisk)
		want("with one copy", "paris", egress.Safe)
		f.kill["paris"]()
		want("during a restart", "lyon", egress.AtRisk)
		time.Sleep(rebuildDelay)
		want("after a failure", "lyon", egress.Lost)

		f.nodes["nice"].Undrain()
		f.record("lyon", recordingFile, "most", time.Minute, 1)
		want("when it is rebuilt", "nice", egress.Safe)
		for range 2 {
			if got, err := f.nodes["nice"].ReadFile(f.Context(), f.nodes["nice"].List("room")[0]); string(got) != "most" {
				f.Errorf("read %q, %v", got, err)
			}
			f.wipe("paris")
			time.Sleep(2 * retryBackoff.Initial)
		}
		f.must(f.nodes["nice"].Delete("room", Item(f.nodes["nice"].List("room")[0])))
		want("when it is deleted", "nice", egress.Safe)
	})
}
