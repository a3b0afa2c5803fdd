package files

import (
	"testing"
	"time"

	"google.golang.org/grpc/codes"

	filespb "maille/proto/files"
)

const recordingFile = "2026-03-02T091500-abcdef23.mp4"

// plant stores files without indexing them, which is how a restored snapshot leaves the newer ones.
func (f *fixture) plant(names ...string) {
	s := f.nodes["paris"]
	for _, name := range names {
		f.must(s.withVolume(s.describe(Draft{}), func(v volume) error {
			_, err := v.Write(f.Context(), "scope/meetings/"+name, []byte("text"))
			return err
		}))
	}
}

func TestUnindexedFilesAreListedAndExpire(t *testing.T) {
	run(t, storages[:3], func(f *fixture) {
		f.write("nice", draft("room", "known"), []byte("text"))
		f.plant("room/a-minutes.md", "room/"+recordingFile, "deleted/"+recordingFile, "room/notes.mp4", "app/"+recordingFile)
		time.Sleep(2 * firstSweepDelay)
		if listed := f.nodes["lyon"].List("room"); len(listed) != 3 || listed[0].Kind != filespb.Kind_RECORDING {
			f.Fatalf("listed %v", listed)
		}
		f.read("lyon", draft("room", "a"), codes.OK)
		f.stores(2 + 3*f.copies())

		f.nodes["paris"].AddRecording(stored("room", "EG_late", "scope/meetings/room/"+recordingFile, 4))
		if listed := f.nodes["paris"].List("room"); len(listed) != 3 {
			f.Errorf("a recording is listed twice: %v", listed)
		}
		time.Sleep(retention + sweepInterval)
		f.stores(2)
	})
}

func TestNodeThatIsBehindAdoptsNothing(t *testing.T) {
	run(t, storages[:1], func(f *fixture) {
		f.net.SetQuorum(false)
		f.plant("room/a-minutes.md")
		time.Sleep(2 * firstSweepDelay)
		f.read("paris", draft("room", "a"), codes.NotFound)
	})
}
