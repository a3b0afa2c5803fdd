package state

import (
	"bytes"
	"slices"
	"testing"

	meshpb "maille/proto/mesh"
)

func applyWrite(s *State, nowMs int64, c *meshpb.WriteEntries) (*State, *meshpb.Result) {
	return Apply(s, &meshpb.Command{NowMs: nowMs, Body: &meshpb.Command_WriteEntries{WriteEntries: c}})
}

func putEntries(s *State, entries ...*meshpb.Entry) *State {
	next, _ := applyWrite(s, 0, &meshpb.WriteEntries{Entries: entries})
	return next
}

func format2(importers ...string) *State {
	s, _ := Apply(New(), &meshpb.Command{Body: &meshpb.Command_SetFormat{SetFormat: &meshpb.SetFormat{Format: 2, Importers: importers}}})
	return s
}

// A format 1 server ignores WriteEntries, so a newer server must also ignore it while the cluster uses format 1.
func TestEntriesNeedFormat2(t *testing.T) {
	s := New()
	if next, res := applyWrite(s, 0, &meshpb.WriteEntries{Entries: []*meshpb.Entry{{Key: "a"}}}); next != s || res.Error.GetKind() != meshpb.Error_INVALID {
		t.Errorf("result %v", res)
	}
}

func TestEntriesSurviveSnapshot(t *testing.T) {
	s := putEntries(format2("paris"), &meshpb.Entry{Key: "b", Version: 2, Value: []byte("new")}, &meshpb.Entry{Key: "a"}, &meshpb.Entry{Key: "b", Version: 1})
	restored, err := Decode(s.Encode())
	if err != nil || !bytes.Equal(restored.Encode(), s.Encode()) || string(restored.Entry("b").GetValue()) != "new" ||
		restored.Format() != 2 || !restored.Imports("paris") {
		t.Errorf("restored %v: %v", slices.Collect(restored.Entries()), err)
	}
}

func TestChangedSince(t *testing.T) {
	first := format2()
	for i := range 300 { // enough writes that sequence numbers exceed one byte
		first = putEntries(first, &meshpb.Entry{Key: string(rune('A' + i))})
	}
	second := putEntries(putEntries(first, &meshpb.Entry{Key: "B", Version: 1}), &meshpb.Entry{Key: "new"}, &meshpb.Entry{Key: "C"})
	if got := slices.Collect(second.ChangedSince(first)); !slices.Equal(got, []string{"B", "new"}) {
		t.Errorf("changed: %q", got)
	}
	if got := slices.Collect(second.ChangedSince(second)); len(got) != 0 {
		t.Errorf("changed since itself: %q", got)
	}
	older, _ := Decode(first.Encode())
	if got := slices.Collect(older.ChangedSince(second)); !slices.Contains(got, "new") {
		t.Error("an entry that a restored snapshot lacks is not reported")
	}
}

func TestLateImportCannotUndoDeletion(t *testing.T) {
	trunk := []*meshpb.Entry{{Key: "trunk", Version: 1, ExpiresMs: 9000}}
	s := putEntries(format2("paris"), &meshpb.Entry{Key: "trunk", Version: 2, Deleted: true, ExpiresMs: 10})
	s, _ = applyWrite(s, 1000, &meshpb.WriteEntries{Expire: true})
	s, _ = applyWrite(s, 1000, &meshpb.WriteEntries{Entries: trunk, Importer: "paris", ImportDone: true})
	if !s.Entry("trunk").GetDeleted() {
		t.Fatal("an importer brought the entry back")
	}
	s, _ = applyWrite(s, 1000, &meshpb.WriteEntries{Expire: true})
	for _, node := range []string{"paris", "lyon"} {
		if next, res := applyWrite(s, 1000, &meshpb.WriteEntries{Entries: trunk, Importer: node}); next.Entry("trunk") != nil || res.Error == nil {
			t.Errorf("%s imported after the end: %v", node, next.Entry("trunk"))
		}
	}
}
