package legacy

import (
	"os"
	"path/filepath"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/node/store"
	"maille/node/store/journal"
	meshpb "maille/proto/mesh"
)

// Format markers of shared.db. Every data directory needs the file: without it, v1.4.0 would use format 1 after a
// rollback until it hears from a leader.
const (
	fileInUse    = "1"
	fileMigrated = "2"
)

// File holds the unexpired contents of shared.db.
type File struct {
	path     string
	migrated bool // it is empty, and marked as such
	entries  []*meshpb.Entry
	webhooks []*meshpb.Entry
}

// Load reads shared.db in a data directory, and adds its entries to s. Call it before anything reads s.
func Load(dir string, s *store.Store) (*File, error) {
	f, err := read(filepath.Join(dir, "shared.db"), time.Now())
	if err == nil {
		s.Learn(f.entries...)
	}
	return f, err
}

// read creates the file if it is missing.
func read(path string, now time.Time) (*File, error) {
	f, empty := &File{path: path}, true
	db, err := journal.Open(path, []string{fileMigrated, fileInUse}, func(_ string, value []byte) error {
		empty = false
		e := new(meshpb.Entry)
		switch err := proto.Unmarshal(value, e); {
		case err != nil || e.ExpiresMs <= now.UnixMilli():
			return err
		case strings.HasPrefix(e.Key, webhookPrefix):
			f.webhooks = append(f.webhooks, e)
		default:
			f.entries = append(f.entries, e)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	f.migrated = empty && db.Format() == fileMigrated
	return f, db.Close()
}

// empty replaces the file, because deleted records would stay in its free pages.
func (f *File) empty() error {
	if err := os.Remove(f.path); err != nil {
		return err
	}
	next, err := read(f.path, time.Now())
	if err == nil {
		*f = *next
	}
	return err
}
