package blob

import (
	"errors"
	"io/fs"
	"os"
)

// Discard is like Remove, for the given versions only. An object that has arrived or grown since stays, because its
// sender counts on this copy.
func (s *Space) Discard(owner string, objects []Object) (failed error) {
	if !validName(owner) {
		return errInvalid
	}
	s.disk.installing.Lock()
	defer s.disk.installing.Unlock()
	for _, o := range objects {
		info, err := os.Stat(s.disk.path(owner, o.Name))
		if err == nil && validName(o.Name) && info.Size() <= o.Size {
			err = os.Remove(s.disk.path(owner, o.Name))
		}
		if !errors.Is(err, fs.ErrNotExist) {
			failed = errors.Join(failed, err)
		}
	}
	_ = os.Remove(s.disk.path(owner, "")) // if it is empty
	return failed
}
