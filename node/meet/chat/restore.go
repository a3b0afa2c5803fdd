package chat

import (
	"context"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/node/cluster"
	"maille/node/meet/credentials"
	"maille/node/util/pause"
	meetpb "maille/proto/meet"
	meshpb "maille/proto/mesh"
	"maille/relay/fault"
)

// A node that starts holds its files back until it knows that their rooms are still open, and which messages were
// deleted while it was down. It then shares their entries again, as their writers did.

// deletionsMethod returns the entries that mark a room's deleted messages. v1.4.0 answers cluster.ErrAbsent, and sends
// them anyway when a link opens.
const deletionsMethod cluster.Method[*meetpb.ChatArchive, *meetpb.ChatArchive] = "ListChatDeletions"

const (
	// restoreInterval is how often a held file is considered, and restoreWindow how many rooms concurrently.
	restoreInterval, restoreWindow = 250 * time.Millisecond, 16
	// askTimeout allows for a ping and a call across the world.
	askTimeout = 1500 * time.Millisecond
	// quorumTimeout is how long a node waits for Raft to say which rooms are open. It then assumes that they are.
	quorumTimeout = 5 * time.Second
	// holdTimeout is how long after the start a page is told to retry, instead of getting the history without a held file.
	// The page retries for 12 s.
	holdTimeout = 10 * time.Second
	// missingTimeout is how long a room must be missing. Participants reopen one that Raft has never recorded.
	missingTimeout = 20 * time.Second
	// recordingDelay is how much later than its last entry Raft may have recorded such a room.
	recordingDelay = time.Minute
)

// heldFile is a file of an earlier process. archive.mu guards content, settled and restored.
type heldFile struct {
	path    string
	content *meetpb.ChatArchive // replaced, but never modified
	// settled is true once it has been restored or discarded. The saving goroutine then removes it.
	settled, restored bool
	missingSince      time.Time // only Restore uses it
}

// load holds the files of earlier processes, and removes those that a kill has interrupted.
func (s *Service) load() {
	entries, _ := os.ReadDir(s.archive.dir) // it may not exist
	for _, e := range entries {
		h := &heldFile{path: filepath.Join(s.archive.dir, e.Name()), content: new(meetpb.ChatArchive)}
		data, err := os.ReadFile(h.path)
		if err == nil && !strings.HasPrefix(e.Name(), ".") && proto.Unmarshal(data, h.content) == nil {
			s.archive.held[h.content.Room] = append(s.archive.held[h.content.Room], h)
		} else if err = errors.Join(err, removeFile(h.path)); err != nil {
			s.opts.Log.Warn("cannot read the chat in data_dir", "err", err)
		}
	}
}

// waiting returns the content of a room's files that are not settled.
func (a *archive) waiting(room string) map[*heldFile]*meetpb.ChatArchive {
	a.mu.Lock()
	defer a.mu.Unlock()
	files := make(map[*heldFile]*meetpb.ChatArchive)
	for _, h := range a.held[room] {
		if !h.settled {
			files[h] = h.content
		}
	}
	return files
}

func (a *archive) locked(fn func()) {
	a.mu.Lock()
	defer a.mu.Unlock()
	fn()
}

// restoring reports whether a room's history is about to be completed from the disk.
func (s *Service) restoring(room string) bool {
	return time.Since(s.started) < holdTimeout && len(s.archive.waiting(room)) > 0
}

// Restore returns when no file is held any more, or ctx is done.
func (s *Service) Restore(ctx context.Context) {
	for {
		var rooms []string
		s.archive.locked(func() { rooms = slices.Collect(maps.Keys(s.archive.held)) })
		if len(rooms) == 0 || !pause.For(ctx, restoreInterval) {
			return
		}
		current := s.isCurrent()
		s.opts.Faults.Unit(fault.Service, nil).Each(len(rooms), restoreWindow, func(i int) {
			for h, content := range s.archive.waiting(rooms[i]) {
				if discard := s.discards(h, content, current); discard || s.restore(ctx, content, current) {
					s.archive.locked(func() { h.settled, h.restored = true, !discard })
					s.archive.touch(rooms[i])
				}
			}
		})
	}
}

// isCurrent reports whether a room that Raft lacks has closed. To a node that is still applying the log, any can look so.
func (s *Service) isCurrent() bool { return s.api.CaughtUp() && s.opts.Store.Replayed() }

func lastWrite(a *meetpb.ChatArchive) time.Time {
	var expiresMs int64
	for _, e := range a.Entries {
		expiresMs = max(expiresMs, e.ExpiresMs)
	}
	return time.UnixMilli(expiresMs).Add(-credentials.PassLife)
}

// belongsTo takes a record that may be nil.
func belongsTo(a *meetpb.ChatArchive, record *meshpb.Room) bool {
	if record == nil || a.Sid != "" {
		return record != nil && record.Sid == a.Sid
	}
	return time.UnixMilli(record.CreatedMs).Sub(lastWrite(a)) < recordingDelay
}

func (s *Service) discards(h *heldFile, a *meetpb.ChatArchive, current bool) bool {
	switch {
	case s.api.Now().Sub(lastWrite(a)) >= credentials.PassLife, !s.api.Allows(a.Room, s.opts.Config.Region):
		return true
	case !current || belongsTo(a, s.opts.Raft.State().Room(a.Room)):
		return false
	case h.missingSince.IsZero():
		h.missingSince = time.Now()
	}
	return time.Since(h.missingSince) >= missingTimeout
}

// restore reports whether it has shared a file's entries.
func (s *Service) restore(ctx context.Context, a *meetpb.ChatArchive, current bool) bool {
	if current && !belongsTo(a, s.opts.Raft.State().Room(a.Room)) || !current && time.Since(s.started) < quorumTimeout {
		return false
	}
	answers, silent := s.askForDeletions(ctx, a.Room)
	succeeded := func(b *meetpb.ChatArchive) bool { return a.Sid != "" && b.GetSid() != "" && b.Sid != a.Sid }
	if !s.api.KnowsDeletions(silent, len(answers) > 0) || !current && slices.ContainsFunc(answers, succeeded) {
		return false
	}
	for _, b := range append(answers, a) { // the deletions first, so that their messages never appear
		s.inMeetings.Reshare(b.GetEntries())
		s.inRooms.Reshare(b.GetEntries())
	}
	s.stays.Reshare(a.Entries)
	s.pages.Reshare(a.Entries)
	return true
}

// askForDeletions asks the nodes in a room's regions. An answer may be nil.
func (s *Service) askForDeletions(ctx context.Context, room string) (answers []*meetpb.ChatArchive, silent []string) {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	c, nodes := s.opts.Cluster, s.opts.Blobs.NodesIn(s.api.RegionsOf(room))
	var mu sync.Mutex // guards the results
	s.opts.Faults.Unit(fault.Service, nil).Each(len(nodes), len(nodes), func(i int) {
		var answer *meetpb.ChatArchive
		answered := c.Health(nodes[i]).Responsive()
		if answered {
			var err error
			answer, err = deletionsMethod.Call(ctx, c, nodes[i], cluster.Scope{}, &meetpb.ChatArchive{Room: room})
			answered = err == nil || errors.Is(err, cluster.ErrAbsent)
		}
		mu.Lock()
		defer mu.Unlock()
		if answered {
			answers = append(answers, answer)
		} else {
			silent = append(silent, nodes[i])
		}
	})
	return answers, silent
}

// answerDeletions includes those in held files, because all nodes may have restarted together.
func (s *Service) answerDeletions(ctx context.Context, _ cluster.Scope, q *meetpb.ChatArchive) (*meetpb.ChatArchive, error) {
	if !s.opts.Cluster.AdmitAnswer(ctx, s.api.RegionsOf(q.Room)) {
		return nil, cluster.ErrOutsideRegions
	}
	entries := s.messageEntries(q.Room)
	for _, content := range s.archive.waiting(q.Room) {
		entries = append(entries, content.Entries...)
	}
	entries = slices.DeleteFunc(entries, func(e *meshpb.Entry) bool { return !marksDeletion(e) })
	return &meetpb.ChatArchive{Sid: s.opts.Raft.State().Room(q.Room).GetSid(), Entries: entries}, nil
}

func marksDeletion(e *meshpb.Entry) bool {
	isMessage := strings.HasPrefix(e.Key, meetingKind.Prefix) || strings.HasPrefix(e.Key, roomKind.Prefix)
	return isMessage && valueOf[meetpb.ChatMessage](e).Deleted
}

// removeSettled takes the files that were settled before their room was saved.
func (a *archive) removeSettled(room string, settled []*heldFile) error {
	for _, h := range settled {
		if err := removeFile(h.path); err != nil {
			return err
		}
		a.locked(func() {
			if a.held[room] = slices.DeleteFunc(a.held[room], func(o *heldFile) bool { return o == h }); len(a.held[room]) == 0 {
				delete(a.held, room)
			}
		})
	}
	return nil
}

func (a *archive) settled(room string) []*heldFile {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(a.held[room]), func(h *heldFile) bool { return !h.settled })
}

// pruneHeld removes from a room's held files the messages whose deletion this node has learnt since.
func (s *Service) pruneHeld(room string) error {
	for h, content := range s.archive.waiting(room) {
		deleted := make(map[string]bool)
		for _, e := range s.messageEntries(room) {
			deleted[e.Key] = marksDeletion(e)
		}
		pruned := proto.CloneOf(content)
		pruned.Entries = slices.DeleteFunc(pruned.Entries, func(e *meshpb.Entry) bool { return deleted[e.Key] && !marksDeletion(e) })
		if len(pruned.Entries) == len(content.Entries) {
			continue
		}
		if err := writeFile(h.path, encodeArchive(pruned)); err != nil {
			return err
		}
		s.archive.locked(func() { h.content = pruned })
	}
	return nil
}
