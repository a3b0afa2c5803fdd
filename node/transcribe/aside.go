package transcribe

import (
	"errors"
	"fmt"
	"hash/crc32"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/node/files"
	filespb "maille/proto/files"
)

// asideDelay is how long a journal waits for the node whose disk holds the files. It outlasts a reboot.
const asideDelay = 10 * time.Minute

// writeAside stores the journal as a transcript of its own while the files cannot be read, because their node may never
// return. Only this node writes under that ID. The journal stays, so the files get it too if their node returns.
func (r *replica) writeAside() error {
	s, h, entries := r.service, proto.CloneOf(r.journal.Header()), r.journal.Len()
	first := s.parts.Files.Listed(draftOf(h, filespb.Kind_TRANSCRIPT, "json"))
	stranded := first != nil && s.parts.Files.Stranded(first)
	if time.Since(r.endedAt) < asideDelay || entries == r.entriesAside || !stranded || !s.deps.Raft.Quorum() {
		return nil
	}
	job, _ := s.jobs.Get(r.id)
	clock := job.GetClock()
	if clock == nil {
		clock = r.reference()
	}
	h.Id = fmt.Sprintf("%s-%08x", r.id, crc32.ChecksumIEEE([]byte(s.self)))
	doc := r.compose(h, clock, nil)
	version := s.parts.Files.NextVersion(h.Room, h.Id, 0)
	results, err := s.writeTranscript(fence{version: version}, h, doc)
	if err != nil && !errors.Is(err, files.ErrDeleted) {
		return err
	}
	r.entriesAside = entries
	if err == nil {
		s.publish(transcriptReady, h, int64(entries), results...)
		s.deps.Log.Warn("wrote a second transcript, because the node with the first is down", "transcript", h.Id)
	}
	return nil
}
