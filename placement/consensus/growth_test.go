package consensus

import (
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/fasttest"
	meshpb "maille/proto/mesh"
)

// Snapshots compact the log, and bbolt reuses the freed pages.
func TestLogFileLevelsOff(t *testing.T) {
	fasttest.SkipShortUnlessFull(t)
	const (
		roomsPerMinute = 200
		minutes        = 150 // about seven snapshots
		sizeLimit      = 8 << 20
	)
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 1, onDisk(dir, nil))
		defer c.close()
		c.bootstrap()
		leader := c.leader()
		for minute := range minutes {
			var rooms sync.WaitGroup
			for i := range roomsPerMinute {
				rooms.Go(func() {
					name := fmt.Sprintf("%036d", minute*roomsPerMinute+i) // as long as a UUID
					res, err := leader.Apply(t.Context(), openRoom(name))
					if err == nil {
						_, err = leader.Apply(t.Context(), &meshpb.Command{Body: &meshpb.Command_CloseRoom{
							CloseRoom: &meshpb.CloseRoom{Name: name, Epoch: res.GetRoom().GetEpoch()},
						}})
					}
					if err != nil {
						t.Error(err)
					}
				})
			}
			rooms.Wait()
			time.Sleep(time.Minute)
			file, err := os.Stat(filepath.Join(dir, "n1", dbFile))
			must(t, err)
			if file.Size() > sizeLimit {
				t.Fatalf("%s has %d bytes after %d rooms", dbFile, file.Size(), (minute+1)*roomsPerMinute)
			}
		}
	})
}
