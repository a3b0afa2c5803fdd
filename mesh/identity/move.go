package identity

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"maille/mesh/filesystem"
)

// MoveCA copies the CA from one directory to another, reads the copy back, and then deletes the original key. It
// completes an interrupted move, and never overwrites another CA.
func MoveCA(from, to string) error {
	ca, err := LoadCA(from)
	if err != nil {
		return err
	}
	source, err := os.Stat(filepath.Join(from, caKey))
	if err != nil {
		return fmt.Errorf("identity: %w", err)
	}
	if target, err := os.Stat(filepath.Join(to, caKey)); err == nil && os.SameFile(source, target) {
		return fmt.Errorf("identity: the key in %s is the original, not a copy", to)
	}
	if HasCA(to) && !SameCA(from, to) {
		return fmt.Errorf("identity: %s contains another CA", to)
	}
	if err := ca.SaveDir(to); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	if saved, err := LoadCA(to); err != nil || saved.Fingerprint() != ca.Fingerprint() {
		return errors.Join(fmt.Errorf("identity: the copy in %s does not match the CA", to), err)
	}
	// The copy must survive a power failure before the original is deleted.
	for _, dir := range []string{to, filepath.Join(to, "..")} {
		if err := filesystem.SyncDir(dir); err != nil {
			return fmt.Errorf("identity: %w", err)
		}
	}
	if err := os.Remove(filepath.Join(from, caKey)); err != nil {
		return fmt.Errorf("identity: %w", err)
	}
	return nil
}
