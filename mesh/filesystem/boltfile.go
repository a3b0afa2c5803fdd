package filesystem

import (
	"errors"
	"os"
	"path/filepath"

	"go.etcd.io/bbolt"
)

// RewriteBolt removes deleted data from a bbolt file, which otherwise keeps it in its free pages.

// rewriteBatchSize is the size of a transaction that copies the file, in bytes.
const rewriteBatchSize = 16 << 20

// RewriteBolt replaces the file at path, which db has open, with a copy that has no free pages. It returns the database
// to use from now on, also after an error. No other goroutine may use db meanwhile.
func RewriteBolt(db *bbolt.DB, path string, options *bbolt.Options) (*bbolt.DB, error) {
	temporary := path + ".tmp"
	_ = os.Remove(temporary) // of an attempt that a crash interrupted
	next, err := bbolt.Open(temporary, 0o600, options)
	if err != nil {
		return db, err
	}
	err = bbolt.Compact(next, db, rewriteBatchSize)
	if err == nil {
		err = os.Rename(temporary, path)
	}
	if err != nil {
		return db, errors.Join(err, next.Close(), os.Remove(temporary))
	}
	return next, errors.Join(SyncDir(filepath.Dir(path)), db.Close())
}
