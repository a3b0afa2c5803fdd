package legacy

import (
	"errors"
	"os"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/placement/consensus"
	"maille/placement/state"
	meshpb "maille/proto/mesh"
)

// Restore is like consensus.Restore, but also accepts a snapshot of store format 1 that contains entries. They are merged
// into shared.db, so that the node can still be rolled back. If the node has already switched to format 2, the snapshot
// is converted instead.
func Restore(name, dir string, s *state.State, now time.Time) error {
	entries := slices.Collect(s.Entries())
	if s.Format() >= 2 || len(entries) == 0 {
		return consensus.Restore(name, dir, s, now)
	}
	old, err := consensus.Inspect(dir)
	if errors.Is(err, consensus.ErrInUse) {
		return err
	}
	migrated := err == nil && old.State.Format() >= 2
	if !migrated {
		if migrated, err = mergeIntoFile(dir, entries); err != nil {
			return err
		}
	}
	if migrated {
		s, _ = state.Apply(s, &meshpb.Command{Body: &meshpb.Command_SetFormat{SetFormat: &meshpb.SetFormat{Format: state.Format}}})
	} else {
		s = s.WithEntriesOf(state.New())
	}
	return consensus.Restore(name, dir, s, now)
}

// mergeIntoFile stores the entries that are newer than those in shared.db, unless the file has been migrated.
func mergeIntoFile(dir string, entries []*meshpb.Entry) (migrated bool, err error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return false, err
	}
	known := make(map[string]*meshpb.Entry)
	file, err := openFile(dir, func(e *meshpb.Entry) { known[e.Key] = e })
	if err != nil {
		return false, err
	}
	migrated = file.Format() == fileMigrated
	for _, e := range entries {
		if !migrated && state.Newer(e, known[e.Key]) {
			value, _ := proto.Marshal(e) // cannot fail: the entry was unmarshaled
			file.Put(e.Key, value)
		}
	}
	return migrated, file.Close()
}
