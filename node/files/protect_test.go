package files

import (
	"errors"
	"testing"
	"time"

	"google.golang.org/grpc/codes"

	filespb "maille/proto/files"
)

// overwrite completes the write of a node that was frozen after its last check.
func (f *fixture) overwrite(node string, d Draft, content string) {
	s := f.nodes[node]
	file := s.describe(d)
	file.Path, file.Size = "scope/meetings/"+d.Room+"/"+Name(file), int64(len(content))
	f.must(s.withVolume(file, func(v volume) error {
		_, err := v.Write(f.Context(), file.Path, []byte(content))
		return err
	}))
	f.must(s.put(file))
}

func TestOutdatedWriterReplacesNothing(t *testing.T) {
	run(t, storages[:3], func(f *fixture) {
		stale, current := draft("room", "a"), draft("room", "a")
		stale.Version = time.Now().UnixNano()
		current.Version, current.Contested = stale.Version+1, true
		plain := f.write("lyon", current, []byte("complete"))
		if _, _, err := f.nodes["paris"].Write(f.Context(), stale, []byte("less")); !errors.Is(err, ErrSuperseded) {
			f.Errorf("an outdated write returns %v", err)
		}
		f.overwrite("paris", stale, "less")
		if got := f.read("paris", current, codes.OK); got != "complete" {
			f.Errorf("read %q", got)
		}
		time.Sleep(2 * indexingDelay)
		if !f.nodes["lyon"].endsWith(f.Context(), plain, []byte("complete")) {
			f.Error("the plain name was not restored")
		}

		f.must(f.nodes["nice"].Delete("room", "a-minutes"))
		time.Sleep(time.Second)
		f.overwrite("paris", stale, "less")
		f.read("paris", current, codes.NotFound)
		time.Sleep(time.Second)
		f.stores(0)
	})
}

// A node writes the content of a document a moment before it lists it.
func TestRestoreSparesAWriteThatIsNotListedYet(t *testing.T) {
	run(t, storages[1:3], func(f *fixture) {
		d, s := draft("room", Edited.Of("a")), f.nodes["paris"]
		f.write("lyon", d, []byte("first"))
		later := s.describe(d)
		later.Path, later.Size = "scope/meetings/room/"+Name(later), 5
		f.must(s.withVolume(later, func(v volume) error {
			_, err := v.Write(f.Context(), later.Path, []byte("later"))
			return err
		}))
		f.write("nice", draft("room", Edited.Of("b")), []byte("causes a sweep"))
		f.must(s.put(later))
		time.Sleep(2 * indexingDelay)
		if got := f.read("lyon", d, codes.OK); got != "later" {
			f.Errorf("read %q", got)
		}
	})
}

func TestCopyKeepsAFileProtected(t *testing.T) {
	run(t, storages[:2], func(f *fixture) {
		d := draft("room", Edited.Of("a"))
		f.write("paris", d, []byte("text"))
		f.nodes["paris"].Drain(f.Context(), 0)
		f.kill["paris"]()
		if listed := f.nodes["lyon"].List("room"); f.read("lyon", d, codes.OK) != "text" || !listed[0].Protected {
			f.Errorf("listed %v", listed)
		}
	})
}

func TestSupersededCopiesAreRemoved(t *testing.T) {
	run(t, storages[1:3], func(f *fixture) {
		d := draft("room", Edited.Of("a"))
		for _, node := range names {
			f.write(node, d, []byte(node))
		}
		time.Sleep(2 * sweepInterval)
		f.stores(2)
		if f.read("lyon", d, codes.OK) != "paris" {
			f.Error("the last edit is lost")
		}
		f.must(f.nodes["nice"].Delete("room", Item(d.file())))
		time.Sleep(time.Second)
		f.write("nice", d, []byte("again"))
		if f.read("lyon", d, codes.OK) != "again" {
			f.Error("the original cannot be edited again")
		}
	})
}

func TestProtectedCopyFollowsAnApplicationsDeletion(t *testing.T) {
	run(t, storages[:3], func(f *fixture) {
		d := draft("app", "a")
		d.Contested = true
		f.must(f.nodes["paris"].remove(f.write("paris", d, []byte("text"))))
		time.Sleep(sweepInterval)
		f.stores(0)
	})
}

// The recipient has an unlisted file with the same name and size, as if the two nodes shared their directory.
func TestCopyComparesTheContent(t *testing.T) {
	run(t, storages[:1], func(f *fixture) {
		d := draft("room", "a")
		f.kill["nice"]()
		lyon := f.nodes["lyon"]
		f.must(lyon.withVolume(lyon.describe(d), func(v volume) error {
			_, err := v.Write(f.Context(), "scope/meetings/room/a-minutes.md", []byte("other"))
			return err
		}))
		f.write("paris", d, []byte("first"))
		f.kill["paris"]()
		if got := f.read("lyon", d, codes.OK); got != "first" {
			f.Errorf("the copy is %q", got)
		}
	})
}

func TestMarkOfAnOutdatedWriterHidesNothing(t *testing.T) {
	run(t, storages[:1], func(f *fixture) {
		d := draft("room", "a")
		d.Version = f.write("lyon", d, []byte("text")).WrittenNs - 1
		_ = f.nodes["paris"].Mark(d, filespb.State_FAILED)
		f.read("paris", d, codes.OK)
	})
}
