package chat

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/mesh/filesystem"
	"maille/node/meet/directory"
	"maille/placement/state"
	meetpb "maille/proto/meet"
	meshpb "maille/proto/mesh"
)

// Each node writes what its tables have of a room to one file, and replaces that after each change. A deleted message
// therefore leaves the disk, and an erased chat takes its file along.

const (
	// dirName is in the data directory.
	dirName = "chat"
	// saveRate spaces the writes of one room, in bytes per second. A full history then waits for 50 ms, and a webinar
	// with 10,000 sessions for about a second.
	saveRate = 2_000_000
	// saveRetryInterval follows a failed write, as on a full disk.
	saveRetryInterval = 5 * time.Second
)

// archive lists the rooms whose chat this node has. It is safe for concurrent use.
type archive struct {
	dir  string
	wake chan struct{} // capacity 1

	mu    sync.Mutex           // guards the fields below
	rooms map[string]*roomFile // by name
	dirty map[string]bool      // the rooms that may have changed since they were saved
	// held has the files of earlier processes, by room (restore.go).
	held map[string][]*heldFile
}

// roomFile is the file of one room. Only the saving goroutine uses its fields.
type roomFile struct {
	path      string
	sum       [sha256.Size]byte // of its content, or zero if it does not exist
	notBefore time.Time
	sid       string
	// openedMs is when the room opened, if this node has missed the end of an earlier one with its name.
	openedMs int64
	running  map[string]*meetpb.Stay // see runningStays
}

func newArchive(dataDir string) *archive {
	return &archive{
		dir: filepath.Join(dataDir, dirName), wake: make(chan struct{}, 1),
		rooms: make(map[string]*roomFile), dirty: make(map[string]bool), held: make(map[string][]*heldFile),
	}
}

// touch has a room saved. It does not wait for the disk.
func (a *archive) touch(room string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.rooms[room] == nil {
		a.rooms[room] = &roomFile{path: filepath.Join(a.dir, rand.Text())}
	}
	a.dirty[room] = true
	select {
	case a.wake <- struct{}{}:
	default:
	}
}

func (a *archive) touchIfListed(room string) {
	var listed bool
	if a.locked(func() { listed = a.rooms[room] != nil }); listed {
		a.touch(room)
	}
}

func (a *archive) roomNames() []string {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.Collect(maps.Keys(a.rooms))
}

// takeDue returns the rooms that must be saved by some time, and when the next one must. That is zero if there is none.
func (a *archive) takeDue(now time.Time) (due map[string]*roomFile, next time.Time) {
	a.mu.Lock()
	defer a.mu.Unlock()
	due = make(map[string]*roomFile)
	for room := range a.dirty {
		if f := a.rooms[room]; !f.notBefore.After(now) {
			due[room] = f
			delete(a.dirty, room)
		} else if next.IsZero() || f.notBefore.Before(next) {
			next = f.notBefore
		}
	}
	return due, next
}

// forget drops a room without a file, unless it has changed meanwhile.
func (a *archive) forget(room string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if !a.dirty[room] {
		delete(a.rooms, room)
	}
}

// Save keeps the files up to date until ctx is done, and then writes the last changes.
func (s *Service) Save(ctx context.Context) {
	last := s.opts.Raft.State()
	defer s.opts.Raft.Watch(func(st *state.State) {
		for before, after := range st.ChangedRooms(last) {
			if before.GetSid() != after.GetSid() {
				s.archive.touchIfListed(cmp.Or(before, after).Name)
			}
		}
		last = st
	})()
	for ctx.Err() == nil {
		var timer <-chan time.Time
		if next := s.saveDue(time.Now()); !next.IsZero() {
			timer = time.After(time.Until(next))
		}
		select {
		case <-s.archive.wake:
		case <-timer:
		case <-ctx.Done():
		}
	}
	for _, room := range s.archive.roomNames() { // for the ends of the running stays
		s.archive.touch(room)
	}
	s.saveDue(time.Now().Add(time.Hour))
}

func (s *Service) saveDue(now time.Time) (next time.Time) {
	due, next := s.archive.takeDue(now)
	for room, f := range due {
		settled := s.archive.settled(room)
		for _, h := range settled {
			if h.restored && f.sid == "" { // without a quorum, Raft does not say
				f.sid = h.content.Sid
			}
		}
		err := errors.Join(s.save(room, f), s.pruneHeld(room))
		if err == nil {
			err = s.archive.removeSettled(room, settled)
		}
		if err != nil {
			if s.diskWarnings.Take(time.Now()) {
				s.opts.Log.Warn("cannot update the chat in data_dir; a restart may lose messages", "err", err)
			}
			f.notBefore = time.Now().Add(saveRetryInterval)
			s.archive.touch(room)
		}
	}
	return next
}

func (s *Service) save(room string, f *roomFile) error {
	if record := s.opts.Raft.State().Room(room); record != nil && record.Sid != f.sid {
		if f.sid != "" {
			f.openedMs, f.running = record.CreatedMs, nil
		}
		f.sid = record.Sid
	}
	entries := s.entriesToSave(room, f)
	if len(entries) == 0 {
		err := removeFile(f.path)
		if f.sum = [sha256.Size]byte{}; err == nil && (f.openedMs == 0 || s.opts.Raft.State().Room(room) == nil) {
			s.archive.forget(room)
		}
		return err
	}
	data := encodeArchive(&meetpb.ChatArchive{Room: room, Sid: f.sid, Entries: entries})
	sum := sha256.Sum256(data)
	if sum == f.sum {
		return nil
	}
	f.notBefore = time.Now().Add(time.Duration(len(data)) * time.Second / saveRate)
	if err := writeFile(f.path, data); err != nil {
		f.sum = [sha256.Size]byte{}
		return errors.Join(err, removeFile(f.path)) // the old version may have a deleted message
	}
	f.sum = sum
	return nil
}

// entriesToSave omits what remains in memory of an earlier room, and all if this node must not or need not keep any.
func (s *Service) entriesToSave(room string, f *roomFile) []*meshpb.Entry {
	if id, isMeeting := directory.MeetingID(room); isMeeting && directory.Encrypted(id) || !s.api.Allows(room, s.opts.Config.Region) {
		return nil
	}
	messages, stays := s.messageEntries(room), s.stays.EntriesUnder(roomKey(room))
	if f.openedMs > 0 {
		messages = slices.DeleteFunc(messages, func(e *meshpb.Entry) bool { return valueOf[meetpb.ChatMessage](e).SentMs < f.openedMs })
		stays = slices.DeleteFunc(stays, func(e *meshpb.Entry) bool { return valueOf[meetpb.Stay](e).LeftMs < f.openedMs })
	}
	entries := slices.Concat(messages, stays, s.runningStays(room, f, messages))
	if len(entries) == 0 {
		return nil
	}
	return append(entries, s.pages.EntriesUnder(roomKey(room))...)
}

// messageEntries has the messages of all rounds.
func (s *Service) messageEntries(room string) []*meshpb.Entry {
	entries := s.inRooms.EntriesUnder(roomKey(room))
	if id, ok := directory.MeetingID(room); ok && directory.GroupOf(room) == "" {
		entries = append(entries, s.inMeetings.EntriesUnder(id+"/")...)
	}
	return entries
}

// valueOf returns an empty message for a malformed entry.
func valueOf[M any, P interface {
	*M
	proto.Message
}](e *meshpb.Entry) P {
	m := P(new(M))
	_ = proto.Unmarshal(e.Value, m)
	return m
}

func encodeArchive(a *meetpb.ChatArchive) []byte {
	data, _ := proto.Marshal(a) // the store only has keys in UTF-8, and they contain the room's name
	return data
}

func writeFile(path string, data []byte) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	return filesystem.WriteFile(path, data, 0o600)
}

func removeFile(path string) error {
	if err := os.Remove(path); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}
