package meet

import (
	"bytes"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"maille/node/files"
	"maille/node/meet/directory"
	"maille/node/meet/recordings"
	filespb "maille/proto/files"
)

// A package that declares a table must be an activity, so that its data cannot escape an export or an erasure.
func TestEveryTableBelongsToAnActivity(t *testing.T) {
	covered := []string{
		"admission", "decisions", // all expires within a day
		"directory", "users", "signin", // the help desk handles these itself
	}
	run(t, withProvider, func(t *testing.T, f *fixture) {
		for _, a := range f.activities {
			covered = append(covered, strings.TrimPrefix(reflect.TypeOf(a).Elem().PkgPath(), "maille/node/meet/"))
		}
	})
	sources, _ := filepath.Glob("*/*.go")
	tables := 0
	for _, name := range sources {
		source, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		if !bytes.Contains(source, []byte("store.NewTable")) {
			continue
		}
		if tables++; !slices.Contains(covered, filepath.Dir(name)) {
			t.Errorf("%s declares a table; implement activity.Activity, and add it in build.go", name)
		}
	}
	if tables == 0 {
		t.Error("no source declares a table")
	}
}

func TestDeletedMeetingLeavesNoRecords(t *testing.T) {
	run(t, withProvider, func(t *testing.T, f *fixture) {
		m, _ := f.hostMeeting()
		f.base += "/" + m.ID
		draft := files.Draft{Room: directory.RoomName(m.ID), Group: "a", Kind: filespb.Kind_MINUTES, Extension: "json"}
		if _, _, err := f.opts.Files.Write(t.Context(), draft, []byte("{}")); err != nil {
			t.Fatal(err)
		}
		f.expect("", "user=host", "POST /shares", `{"items":["a-minutes"]}`)
		f.expect("", "user=host", "POST /groups/plan", `{"groups":[{"name":"Budget"}]}`)
		f.expect("", "user=host", "POST /council/members", `{"list":"Odile Marchand\nDenis Roux"}`)
		f.expect("", "user=host", "POST /polls", `{"id":"budget","kind":"roll_call","question":"Budget?"}`)
		expect := func(entries int) {
			t.Helper()
			for _, prefix := range []string{recordings.SharePrefix, "meet/plan/", "meet/council/", "meet/poll/"} {
				if n := f.entries(prefix); n != entries {
					t.Errorf("%s has %d entries, want %d", prefix, n, entries)
				}
			}
		}
		expect(1)
		f.expect("", "user=host", "DELETE ", "")
		expect(0)
	})
}
