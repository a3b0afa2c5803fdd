package consensus

import (
	"bytes"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"maille/placement/state"
	meshpb "maille/proto/mesh"
)

func filesWith(t *testing.T, dir, text string) (names []string) {
	err := filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		if b, _ := os.ReadFile(path); bytes.Contains(b, []byte(text)) {
			names = append(names, path)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return names
}

func TestScrubRemovesDeletedDataFromEveryDisk(t *testing.T) {
	const secret = "clerk@town.example"
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		opt := onDisk(dir, nil)
		c := newCluster(t, 3, opt)
		defer c.close()
		c.bootstrap()
		l := c.leader()
		write := func(key, value string) {
			e := &meshpb.Entry{Key: key, Value: []byte(value), Version: 1, Node: "a", ExpiresMs: math.MaxInt64}
			command := &meshpb.Command{Body: &meshpb.Command_WriteEntries{WriteEntries: &meshpb.WriteEntries{Entries: []*meshpb.Entry{e}, Overwrite: true}}}
			if res, err := l.Apply(t.Context(), command); err != nil || res.Error != nil {
				t.Fatal(res, err)
			}
		}
		if _, err := l.Apply(t.Context(), &meshpb.Command{Body: &meshpb.Command_SetFormat{SetFormat: &meshpb.SetFormat{Format: state.Format}}}); err != nil {
			t.Fatal(err)
		}
		write("user/1", secret)
		if err := l.raft.Snapshot().Error(); err != nil {
			t.Fatal(err)
		}
		write("user/1", "")
		time.Sleep(4 * scrubInterval)
		if found := filesWith(t, dir, secret); len(found) != 4 {
			t.Fatalf("before the scrub, the data is in %v, want three logs and a snapshot", found)
		}
		down := c.names[slices.IndexFunc(c.names, func(name string) bool { return name != l.Name() })]
		_ = c.up[down].Close()
		delete(c.up, down)
		write(state.ScrubKey, "")
		c.commit(l, "during")
		time.Sleep(4 * scrubInterval)
		c.start(down, opt)
		c.commit(c.leader(), "after")
		c.waitForRoom("after")
		time.Sleep(4 * scrubInterval)
		if found := filesWith(t, dir, secret); len(found) > 0 {
			t.Errorf("the data is still in %v", found)
		}
		for _, name := range c.names {
			_ = c.up[name].Close()
			if c.start(name, opt).Damaged() {
				t.Errorf("the store of %s is damaged", name)
			}
		}
		c.commit(c.leader(), "restarted")
		c.waitForRoom("during")
		c.waitForRoom("restarted")
	})
}
