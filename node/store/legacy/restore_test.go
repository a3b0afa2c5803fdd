package legacy

import (
	"path/filepath"
	"testing"
	"time"

	"google.golang.org/protobuf/types/known/wrapperspb"

	"maille/placement/consensus"
	"maille/placement/state"
)

func TestSnapshotOfFormat1(t *testing.T) {
	run(t, func(t *testing.T, f *fixture) {
		f.must(f.nodes["a"].rules.Put("1", wrapperspb.String("saved")))
		f.expect("1", "saved")
		saved, err := state.Decode(f.nodes["b"].store.Snapshot().Encode())
		f.must(err)
		restore := func(name string) *state.State {
			dir := filepath.Join(f.dir, name)
			f.must(Restore(name, dir, saved, time.Now()))
			stored, err := consensus.Inspect(dir)
			f.must(err)
			return stored.State
		}
		f.stop("a")
		f.stop("b")

		if st := restore("c"); st.Format() != 1 || st.Entry("rule/1") != nil {
			t.Errorf("a restore on an empty disk cannot be rolled back: format %d, entry %v", st.Format(), st.Entry("rule/1"))
		}
		f.start("c")
		f.expect("1", "saved")

		f.switchFormat("c")
		f.expect("1", "saved")
		f.stop("c")
		if st := restore("c"); st.Format() != 2 || st.Entry("rule/1") == nil {
			t.Errorf("a restore after the switch: format %d, entry %v", st.Format(), st.Entry("rule/1"))
		}
	}, "a", "b")
}
