package files

import (
	"strings"
	"testing"
	"time"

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
		if f.nodes["paris"].Drain(f.Context(), 0); f.nodes["paris"].Uncopied() != 1 {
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
