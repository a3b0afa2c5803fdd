package files

import (
	"slices"
	"strconv"
	"testing"
	"time"

	"google.golang.org/grpc/codes"

	"maille/bench/fasttest"
	filespb "maille/proto/files"
)

var edited = Draft{Room: "room", Group: Edited.Of("a"), Kind: filespb.Kind_MINUTES, Extension: lastExtension}

// edit saves a version through a node that knows only the given ones, and returns its entry.
func (f *fixture) edit(node, text string, known ...*filespb.File) *filespb.File {
	d := edited
	d.Lineage = new(filespb.Lineage)
	for _, file := range known {
		d.Lineage.VersionsNs = append(d.Lineage.VersionsNs, file.WrittenNs)
	}
	return f.write(node, d, []byte(text))
}

// lists checks the content of the room's files on all nodes, in the order of their names.
func (f *fixture) lists(want ...string) {
	f.Helper()
	for _, node := range names {
		var got []string
		for _, file := range f.nodes[node].List("room") {
			data, err := f.nodes[node].ReadFile(f.Context(), file)
			f.must(err)
			got = append(got, string(data))
		}
		if !slices.Equal(got, want) {
			f.Errorf("%s lists %q, want %q", node, got, want)
		}
	}
}

func (f *fixture) deleteItem(group string) {
	f.must(f.nodes["nice"].Delete("room", group+"-minutes"))
	time.Sleep(time.Second)
}

func TestConcurrentEditsAreBothKept(t *testing.T) {
	run(t, storages[:3], func(f *fixture) {
		base := f.edit("nice", "base")
		first := f.edit("paris", "first", base)
		second := f.edit("paris", "second", base, first)
		f.edit("lyon", "other", base)
		f.lists("second", "other")
		time.Sleep(2 * sweepInterval)
		f.lists("second", "other")
		f.deleteItem("a-" + Version(second))
		f.lists("other")
	})
}

func TestDeletedConflictCopyLeavesNoAncestor(t *testing.T) {
	run(t, storages[:3], func(f *fixture) {
		second := f.edit("paris", "second", f.edit("nice", "first"))
		f.edit("lyon", "other")
		f.deleteItem("a-" + Version(second))
		f.write("nice", draft("room", "b"), []byte("b"))
		time.Sleep(sweepInterval)
		f.lists("other", "b")
	})
}

func TestConsecutiveEditsDoNotConflict(t *testing.T) {
	fasttest.SkipShortUnlessFull(t)
	run(t, storages[:3], func(f *fixture) {
		for i := range lineageLimit + 4 {
			node := names[i%len(names)]
			if i == 5 { // as v1.3.0 does
				f.overwrite(node, edited, "old")
				time.Sleep(time.Second)
				continue
			}
			f.must(f.nodes[node].Revise(f.Context(), edited, func(d Draft) error {
				f.write(node, d, []byte(strconv.Itoa(i)))
				return nil
			}))
		}
		time.Sleep(2 * sweepInterval)
		f.lists(strconv.Itoa(lineageLimit + 3))
	})
}

func TestDeletionCoversConcurrentEdits(t *testing.T) {
	for _, deleted := range []string{"a", edited.Group} {
		t.Run(deleted, func(t *testing.T) {
			run(t, storages[2:3], func(f *fixture) {
				s, original := f.nodes["paris"], draft("room", "a")
				f.write("paris", original, []byte("original"))
				base := f.edit("paris", "base")
				f.edit("paris", "seen", base)
				winner := f.edit("lyon", "winner", base)
				f.deleteItem(deleted)

				// A node that has yet to learn of the deletion lists a conflict copy, and saves another version.
				for _, conflictOf := range []string{edited.Group, ""} {
					d := edited
					d.Lineage = winner.Lineage
					if conflictOf != "" {
						d.Group = "a-unseen"
					}
					late := s.describe(d)
					late.Path, late.ConflictOf = "scope/meetings/room/"+Name(late), conflictOf
					f.must(s.put(late))
				}
				f.read("paris", edited, codes.NotFound)
				if deleted == "a" {
					f.lists("seen")
				} else {
					f.lists("seen", "original")
				}
			})
		})
	}
}

func TestPendingRewriteIsNoConflict(t *testing.T) {
	run(t, storages[:1], func(f *fixture) {
		f.edit("paris", "text")
		f.must(f.nodes["lyon"].Mark(edited, filespb.State_PENDING))
		time.Sleep(time.Second)
		if listed := f.nodes["lyon"].List("room"); len(listed) != 1 {
			f.Errorf("listed %v", listed)
		}
	})
}
