package consensus

import (
	"maps"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/hashicorp/raft"
	"go.etcd.io/bbolt"

	"maille/placement/state"
	meshpb "maille/proto/mesh"
)

// firstRelease returns a directory as ec44f06 stored it with raft-boltdb v2.3.1, and the entries of its log.
func firstRelease(t *testing.T) (dir string, entries []*raft.Log) {
	dir = t.TempDir()
	db, err := os.ReadFile("testdata/raft-boltdb.db")
	must(t, err)
	must(t, os.WriteFile(filepath.Join(dir, dbFile), db, 0o600))
	must(t, os.WriteFile(filepath.Join(dir, incarnationFile), []byte("abc\n"), 0o600))
	entries = logEntries(1, 5, 7)
	entries[2].AppendedAt = time.Unix(1700000000, 5).UTC()
	return dir, entries
}

func TestLogOfFirstReleaseOpens(t *testing.T) {
	dir, entries := firstRelease(t)
	f, err := openFiles(Config{Name: "n1", Dir: dir})
	must(t, err)
	defer f.close()
	if f.damaged {
		t.Fatal("declared damaged")
	}
	for _, want := range entries {
		got := new(raft.Log)
		must(t, f.store.GetLog(want.Index, got))
		if diff := cmp.Diff(want, got); diff != "" {
			t.Error(diff)
		}
	}
}

// A node can be rolled back, so the same log must give the same bytes.
func TestLogIsWrittenLikeFirstRelease(t *testing.T) {
	dir, entries := firstRelease(t)
	old, err := openDB(dir, true)
	must(t, err)
	defer old.Close()
	current, err := openDB(t.TempDir(), false)
	must(t, err)
	defer current.Close()
	s := newChecksumStore(current, nil, nil, nil)
	must(t, s.Set(keyIncarnation, []byte("abc")))
	must(t, s.SetUint64([]byte(keyTerm), 7))
	must(t, s.StoreLogs(entries))
	if want, got := contents(t, old), contents(t, current); !maps.Equal(want, got) {
		t.Error(cmp.Diff(want, got))
	}
}

func contents(t *testing.T, b *boltStore) map[string]string {
	out := map[string]string{}
	must(t, b.view(func(tx *bbolt.Tx) error {
		return tx.ForEach(func(name []byte, bucket *bbolt.Bucket) error {
			return bucket.ForEach(func(k, v []byte) error {
				out[string(name)+"/"+string(k)] = string(v)
				return nil
			})
		})
	}))
	return out
}

func TestRestoreConvertsFormat1(t *testing.T) {
	dir := t.TempDir()
	restore := func(keys ...string) *state.State {
		var entries []*meshpb.Entry
		for _, key := range keys {
			entries = append(entries, &meshpb.Entry{Key: key, Version: 1})
		}
		must(t, Restore("n1", dir, state.New().WithEntries(entries), time.Now()))
		stored, err := Inspect(dir)
		must(t, err)
		if stored.State.Format() != state.Format || !stored.State.Imports("n1") {
			t.Errorf("the store has format %d, or would not import shared.db", stored.State.Format())
		}
		return stored.State
	}
	if restore("first").Entry("first") == nil {
		t.Error("an entry of the snapshot is missing")
	}
	if restore().Entry("first") == nil {
		t.Error("a snapshot without entries has erased those of the store")
	}
	if st := restore("second"); st.Entry("first") != nil || st.Entry("second") == nil {
		t.Error("a snapshot with entries has not replaced those of the store")
	}
}
