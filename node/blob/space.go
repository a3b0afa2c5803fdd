package blob

import (
	"context"
	"crypto/rand"
	"errors"
	"io/fs"
	"maps"
	"os"
	"slices"
	"sync"
	"time"
)

// Kind describes the objects of a Space.
type Kind struct {
	// Name identifies the kind between nodes, so it must not change.
	Name string
	// Noun names the owners in `maille status`, in the plural.
	Noun string
	// Dir has a directory for each owner. Other files in it, and those in an owner's directory whose names start with a
	// dot or end in ".next", are not objects.
	Dir string
	// Mode is the permissions of an object's file.
	Mode fs.FileMode
	// Durable makes each write survive a power failure.
	Durable bool
	// Relayed lets a node outside an owner's regions read and write objects for its callers. It stores none.
	Relayed bool
	// Monotonic lets any node write an object, because each version starts with the earlier ones. A version then never
	// replaces one that is at least as long.
	Monotonic bool
	// BatchSize is how many objects are sent together, before the partner is checked again and newer objects get their
	// turn. Small objects need more than the default to keep a link busy.
	BatchSize int
	// Policy must be quick. It may read the Space, and is called concurrently.
	Policy func(owner string) Policy
	// Admit returns an error if this node has no space for an object, whether its own or a copy. It may be nil, and may
	// be called several times for one object.
	Admit func(owner, name string, size int64) error
	// OnCopy is called after an object has arrived from another node. It may be nil, and must be quick.
	OnCopy func(owner, name string)
	// OnSent is called after the partner has taken an object. repair is true if a comparison has found it missing. It
	// may be nil, and must be quick.
	OnSent func(o Object, repair bool)
}

// Action is what a node does with the objects of an owner.
type Action int

const (
	// Hold keeps the objects, but makes no further copies. It is for an owner that this node does not know yet, and
	// for one whose feature is about to remove them.
	Hold Action = iota
	// Copy keeps them on two nodes.
	Copy
	// Delete deletes them, and refuses new ones.
	Delete
)

// Policy is a feature's decision about an owner.
type Policy struct {
	Action Action
	// Regions is where the objects may be. Empty means everywhere.
	Regions []string
}

// ErrDeleted is returned for a new object of an owner whose Action is Delete.
var ErrDeleted = errors.New("the objects of that owner have been deleted")

// Space holds one node's objects of one Kind. It is safe for concurrent use. Names of owners and objects have up to 128
// letters, digits, "_", "-" and ".", and do not start with a dot.
type Space struct {
	service *Service
	kind    Kind
	disk    disk
	calls   chan struct{} // a semaphore of transferLimit

	mu      sync.Mutex      // guards the fields below, and those of the sets
	sets    map[string]*set // by owner
	running bool
}

// Open registers a kind, and finds the owners that an earlier process has left. Call it before Start.
func (s *Service) Open(kind Kind) *Space {
	if s.spaces[kind.Name] != nil {
		panic("blob: kind " + kind.Name + " is opened twice")
	}
	space := &Space{
		service: s, kind: kind, disk: disk{dir: kind.Dir, mode: kind.Mode, durable: kind.Durable},
		calls: make(chan struct{}, transferLimit), sets: make(map[string]*set),
	}
	owners, err := space.disk.owners()
	if err != nil {
		s.deps.Log.Warn("cannot list "+kind.Noun, "dir", kind.Dir, "err", err)
	}
	for _, owner := range owners {
		space.setOf(owner).doubt(time.Now())
	}
	s.spaces[kind.Name] = space
	s.Track(kind.Noun, space.backlog)
	return space
}

// Owners returns the owners that have, or have recently had, objects on this node, in order.
func (s *Space) Owners() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Sorted(maps.Keys(s.sets))
}

// Put stores an object on this node, and starts copying it. The caller must be its only writer, and must have checked
// that this node is in the owner's regions.
func (s *Space) Put(owner, name string, data []byte) error { return s.store(owner, name, data, "") }

// Keep is like Put, for an object that Listing.Read has fetched from a node.
func (s *Space) Keep(owner, name string, data []byte, from string) error {
	return s.store(owner, name, data, from)
}

func (s *Space) store(owner, name string, data []byte, from string) error {
	if err := s.admit(owner, name, int64(len(data))); err != nil {
		return err
	}
	transfer := rand.Text()
	if err := s.disk.writeSegment(owner, transfer, 0, data); err != nil {
		return errors.Join(err, s.disk.abandon(owner, transfer))
	}
	_, err := s.install(owner, name, transfer, from, from == "")
	return err
}

func (s *Space) admit(owner, name string, size int64) error {
	switch {
	case !validName(owner) || !validName(name) || size < 0 || size > ObjectLimit:
		return errInvalid
	case s.kind.Policy(owner).Action == Delete:
		return ErrDeleted
	case s.kind.Admit != nil:
		return s.kind.Admit(owner, name, size)
	}
	return nil
}

// install turns a transfer into an object, and reports whether that is new. from is empty for this node's own.
func (s *Space) install(owner, name, transfer, from string, latest bool) (installed bool, err error) {
	if installed, err = s.disk.install(owner, name, transfer, latest && !s.kind.Monotonic); !installed {
		return false, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	set := s.setOf(owner)
	set.add(name, from, time.Now())
	s.wake(set)
	return true, err
}

// List returns this node's objects whose names start with prefix, by name.
func (s *Space) List(owner, prefix string) ([]Object, error) {
	return s.disk.list(owner, prefix)
}

// Read returns one of this node's objects, or fs.ErrNotExist.
func (s *Space) Read(owner, name string) ([]byte, error) {
	if !validName(owner) || !validName(name) {
		return nil, errInvalid
	}
	return os.ReadFile(s.disk.path(owner, name))
}

// Remove deletes this node's objects of an owner. They return if another node's Action for it is still Copy.
func (s *Space) Remove(owner string) error {
	if !validName(owner) {
		return errInvalid
	}
	return os.RemoveAll(s.disk.path(owner, ""))
}

// Await waits until another node has all objects that this node has now. It returns false if no node takes them, if the
// Action is not Copy, or if ctx is done first.
func (s *Space) Await(ctx context.Context, owner string) bool {
	start, regions := time.Now(), s.kind.Policy(owner).Regions
	s.mu.Lock()
	defer s.mu.Unlock()
	set := s.sets[owner]
	if set == nil {
		return true
	}
	s.wake(set)
	for {
		since := set.behindSince()
		partner, _ := s.service.deps.Cluster.Members().Node(set.partner) // it may date from before the regions were narrowed
		copied := (since.IsZero() || since.After(start)) && Within(regions, partner.Region)
		if copied || !set.busy || ctx.Err() != nil {
			return copied
		}
		progress := set.progress
		s.mu.Unlock()
		select {
		case <-progress:
		case <-ctx.Done():
		}
		s.mu.Lock()
	}
}

// Progress describes the copies of one owner's objects.
type Progress struct {
	// Behind is true if some object may be only on this node. Lag is how long that has lasted.
	Behind bool
	Lag    time.Duration
	// Stuck is true if no node is taking that object.
	Stuck bool
	// Copied is true if another node has had all of them at some time since this node started.
	Copied bool
}

// Progress returns the state of an owner's copies.
func (s *Space) Progress(owner string) (p Progress) {
	s.mu.Lock()
	defer s.mu.Unlock()
	set := s.sets[owner]
	if set == nil {
		return p
	}
	if since := set.behindSince(); !since.IsZero() {
		p.Behind, p.Lag, p.Stuck = true, time.Since(since), set.partner == "" && !set.busy
	}
	p.Copied = set.copied
	return p
}
