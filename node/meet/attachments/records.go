package attachments

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"maille/node/blob"
	"maille/node/meet/directory"
	meetpb "maille/proto/meet"
	"maille/relay/fault"
)

// The owner of a record is its meeting, and its name is the file's ID. A deletion adds a second record, which stays
// until the meeting is over.

const (
	deletedSuffix = ".deleted"
	// recordSizeLimit fits the SIDs of far more groups than a meeting can have, in bytes.
	recordSizeLimit = 16 << 10
)

// validID accepts the results of rand.Text, which are safe in file names.
var validID = regexp.MustCompile(`^[A-Z2-7]{26,64}$`).MatchString

func (s *Service) openRecords() {
	s.records = s.opts.Blobs.Open(blob.Kind{
		Name: "chat records", Noun: "lists of chat files", Dir: filepath.Join(s.dir, recordsDirName), Mode: 0o600,
		Durable: true, Relayed: true, Monotonic: true,
		Policy: s.recordPolicy, Admit: s.admitRecord, OnCopy: s.loadRecord,
	})
}

// recordPolicy never says Delete, because the next meeting on the link has the same owner. Sweep removes single records.
func (s *Service) recordPolicy(meeting string) blob.Policy {
	p := blob.Policy{Regions: s.api.RegionsOf(directory.RoomName(meeting))}
	s.index.updateAll(meeting, func(f *file) {
		if !f.lapsed {
			p.Action = blob.Copy
		}
	})
	return p
}

func (s *Service) admitRecord(meeting, name string, size int64) error {
	id, deletion := strings.CutSuffix(name, deletedSuffix)
	switch {
	case s.fileLimit() == 0 && !deletion, !directory.ValidID(meeting), !validID(id), size > recordSizeLimit:
		return errRefused
	case !s.index.hasSpaceForRecord(meeting, id):
		return errNoSpace
	}
	return nil
}

func recordName(a *meetpb.Attachment) string {
	if a.Deleted {
		return a.Id + deletedSuffix
	}
	return a.Id
}

func encodeRecord(a *meetpb.Attachment) []byte {
	data, _ := proto.Marshal(a) // its strings are ASCII, or from other protobuf messages
	return data
}

// knows reports whether a record adds nothing to the index.
func (s *Service) knows(meeting, name string) bool {
	id, deletion := strings.CutSuffix(name, deletedSuffix)
	f, ok := s.index.get(meeting, id)
	return ok && !f.stub && (f.Deleted || !deletion)
}

// learn adds a record to the index, and applies a deletion. It returns false if the record is damaged.
func (s *Service) learn(meeting, name string, data []byte, saved bool) bool {
	a := new(meetpb.Attachment)
	if proto.Unmarshal(data, a) != nil || a.Meeting != meeting || recordName(a) != name {
		return false
	}
	if s.index.learn(a, saved); a.Deleted {
		s.noteFailure(s.blocks.Remove(ownerOf(a)))
	}
	return true
}

func (s *Service) loadRecord(meeting, name string) {
	data, err := s.records.Read(meeting, name)
	if !errors.Is(err, fs.ErrNotExist) && !s.noteFailure(err) && !s.learn(meeting, name, data, true) {
		s.removeRecords(meeting, name)
	}
}

func (s *Service) removeRecords(meeting string, names ...string) {
	dir := filepath.Join(s.dir, recordsDirName, meeting)
	for _, name := range names {
		if err := os.Remove(filepath.Join(dir, name)); !errors.Is(err, fs.ErrNotExist) {
			s.noteFailure(err)
		}
	}
	_ = os.Remove(dir) // only succeeds after the last record
}

// saveRecord stores a record that this node has fetched or changed.
func (s *Service) saveRecord(a *meetpb.Attachment) {
	if s.mayStore(a) && !s.noteFailure(s.records.Put(a.Meeting, recordName(a), encodeRecord(a))) {
		s.index.learn(a, true)
	}
}

// putRecord returns when a new record is on two nodes, or on as many as take it.
func (s *Service) putRecord(ctx context.Context, a *meetpb.Attachment) error {
	here, err := s.put(ctx, s.records, a, a.Meeting, recordName(a), encodeRecord(a))
	if err == nil {
		s.index.learn(a, here)
		awaitCopy(ctx, s.records, a.Meeting)
	}
	return err
}

// delete also notifies each node that has a block or a record. Those that are unreachable learn it from their next survey.
func (s *Service) delete(ctx context.Context, f file) error {
	a := proto.CloneOf(f.Attachment)
	a.Deleted = true
	s.noteFailure(s.blocks.Remove(ownerOf(a))) // first, because the disk may be full
	if err := s.putRecord(ctx, a); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), copyTimeout)
	defer cancel()
	var nodes []string
	if l, err := s.blocks.Survey(ctx, ownerOf(a), "", s.regionsOf(a)); err == nil {
		nodes = l.Holders
	}
	if v, err := s.survey(ctx, a.Meeting); err == nil {
		nodes = slices.Concat(nodes, v.holders)
	}
	nodes = slices.Compact(slices.Sorted(slices.Values(nodes)))
	s.opts.Faults.Unit(fault.APICall, nil).Each(len(nodes), len(nodes), func(i int) {
		if nodes[i] != s.opts.Cluster.Self() {
			_, _ = s.records.Send(ctx, nodes[i:i+1], a.Meeting, recordName(a), encodeRecord(a), s.regionsOf(a))
		}
	})
	s.noteFailure(s.blocks.Remove(ownerOf(a))) // what has arrived meanwhile
	return nil
}
