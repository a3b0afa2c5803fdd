package egress

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	adminpb "maille/proto/admin"
)

const (
	// undeletedTTL exceeds the longest interval between two attempts. Without a further one, another node has taken over.
	undeletedTTL = 3 * purgeInterval
	// undeletedLimit is how many recordings maille status names. One missing permission can affect all of them.
	undeletedLimit = 5
)

// errUndeleted marks a failure that comes after all media was stored, so that a retry is cheap.
var errUndeleted = errors.New("its chunks or upload parts are still stored")

// undeleted holds the deletions that have failed on this node, for maille status. The zero value is ready to use.
type undeleted struct {
	mu       sync.Mutex                // guards failures
	failures map[string]failedDeletion // by chunkSetName
}

type failedDeletion struct {
	err error
	at  time.Time
}

// noteDeletion takes the result of an attempt to delete a set of chunks. It returns nil or an errUndeleted.
func (e *env) noteDeletion(name string, err error) error {
	u := &e.undeleted
	u.mu.Lock()
	defer u.mu.Unlock()
	u.expire()
	if err == nil {
		delete(u.failures, name)
		return nil
	}
	if _, known := u.failures[name]; !known {
		e.log.Warn("cannot delete the chunks or upload parts of a recording; will retry", "egress", name, "err", err)
	}
	if u.failures == nil {
		u.failures = make(map[string]failedDeletion)
	}
	err = fmt.Errorf("%w: %w", errUndeleted, err)
	u.failures[name] = failedDeletion{err, time.Now()}
	return err
}

// expire requires that the caller holds mu.
func (u *undeleted) expire() {
	maps.DeleteFunc(u.failures, func(_ string, f failedDeletion) bool { return time.Since(f.at) > undeletedTTL })
}

func (u *undeleted) problems() (out []*adminpb.Problem) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.expire()
	names := slices.Sorted(maps.Keys(u.failures))
	for _, name := range names[:min(len(names), undeletedLimit)] {
		out = append(out, &adminpb.Problem{
			Text: fmt.Sprintf("recording %s: %v", name, u.failures[name].err),
			Next: "check the storage and its permissions; the deletion is retried every hour or two",
		})
	}
	return out
}
