package consensus

import (
	"testing"
	"testing/synctest"
	"time"

	"maille/placement/state"
	meshpb "maille/proto/mesh"
)

// storeWithEntry returns a stopped three-server cluster. Each server's store is in a subdirectory of dir and contains
// the entry "key".
func storeWithEntry(t *testing.T, dir string) (*cluster, func(*Config)) {
	onDisk := func(cfg *Config) { cfg.Dir = dir + "/" + cfg.Name }
	c := newCluster(t, 3, onDisk)
	c.bootstrap()
	for _, cmd := range []*meshpb.Command{
		{Body: &meshpb.Command_SetFormat{SetFormat: &meshpb.SetFormat{Format: state.Format}}},
		{Body: &meshpb.Command_WriteEntries{WriteEntries: &meshpb.WriteEntries{Entries: []*meshpb.Entry{{Key: "key"}}}}},
	} {
		if _, err := c.leader().Apply(t.Context(), cmd); err != nil {
			t.Fatal(err)
		}
	}
	time.Sleep(time.Second)
	for _, name := range c.names {
		c.up[name].Close()
		delete(c.up, name)
	}
	return c, onDisk
}

func TestStoredHasTheLogWithoutQuorum(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, onDisk := storeWithEntry(t, t.TempDir())
		defer c.close()
		s := c.start("n1", onDisk)
		time.Sleep(10 * time.Second)
		if s.State().Entry("key") != nil || s.Stored().Entry("key") == nil {
			t.Errorf("State has %v, and Stored %v", s.State().Entry("key"), s.Stored().Entry("key"))
		}
	})
}

func TestRestoreOfOlderFormatKeepsEntries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		c, _ := storeWithEntry(t, dir)
		defer c.close()
		snapshot, _ := state.Apply(state.New(), openRoom("saved"))
		if err := Restore("n1", dir+"/n1", snapshot, time.Now()); err != nil {
			t.Fatal(err)
		}
		got, err := Inspect(dir + "/n1")
		if err != nil || got.State.Room("saved") == nil || got.State.Entry("key") == nil {
			t.Errorf("restored %+v: %v", got, err)
		}
	})
}
