package transcripts

import (
	"context"
	"errors"
	"slices"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/node/work"
	filespb "maille/proto/files"
	transcribepb "maille/proto/transcribe"
)

// No node removes its segments before the files are safe, and before the job says that they may be removed. Until then
// the job is journaled, and files that are lost are simply written again. Afterwards the segments that remain are only
// a part, which must not replace the whole: a node that looks lost can return. They become a second transcript instead.

const (
	// rebuildDelay is how long after its end a journaled transcript waits for the node with its files. It outlasts a
	// restart of the process.
	rebuildDelay = 30 * time.Second
	// asideDelay is how long a late part waits for that node. It outlasts a reboot.
	asideDelay = 10 * time.Minute
	// asideSuffix ends the ID of the second transcript.
	asideSuffix = "-late"
)

var errLost = errors.New("its files are lost, or their node is down")

// extensions are the formats of a transcript.
var extensions = []string{"vtt", "md", "json"}

func journaled(job *transcribepb.Job) bool {
	return job.GetRevision() > 0 && job.JournaledRevision == job.Revision
}

// listed returns the index entry of each format of a document, or nil in its place.
func (s *Service) listed(h *transcribepb.Header, kind filespb.Kind) (out []*filespb.File) {
	for _, extension := range extensions {
		out = append(out, s.parts.Files.Listed(DraftOf(h, kind, extension)))
	}
	return out
}

// Safe reports whether the listed files of a transcript, or of its minutes, need no further copy.
func (s *Service) Safe(h *transcribepb.Header, kind filespb.Kind) bool {
	return !slices.ContainsFunc(s.listed(h, kind), func(f *filespb.File) bool { return f != nil && !s.parts.Files.Safe(f) })
}

// lost reports whether a format of a transcript is missing from its storage. Unless patient, it also reports one whose
// node is down.
func (s *Service) lost(job *transcribepb.Job, patient bool) bool {
	ctx, cancel := context.WithTimeout(s.ctx, storageTimeout)
	defer cancel()
	return slices.ContainsFunc(s.listed(job.Header, filespb.Kind_TRANSCRIPT), func(f *filespb.File) bool {
		if f == nil {
			return journaled(job)
		}
		err := s.parts.Files.Probe(ctx, f)
		if status.Code(err) == codes.NotFound {
			return f.ExpiresMs != 0 // an application deletes its files directly
		}
		return err != nil && !patient && s.parts.Files.Stranded(f)
	})
}

func (j *Journal) lost(job *transcribepb.Job) bool {
	return j.service.lost(job, time.Since(j.endedAt) < rebuildDelay)
}

// Rebuilding reports whether a job's transcript is lost, and about to be written again.
func (s *Service) Rebuilding(job *transcribepb.Job) bool {
	return journaled(job) && s.Jobs.Age(job) < indexTimeout && s.lost(job, false)
}

// retire reports whether the segments may be removed, given that the files of a job contain them and are safe.
func (s *Service) retire(job *transcribepb.Job) (bool, error) {
	// If the job has changed, the file may be that of a claim which never completes.
	unchanged := func(now *transcribepb.Job) bool {
		return now.GetState() != transcribepb.Job_WRITING && now.GetRevision() == job.Revision
	}
	if current, _ := s.Jobs.Table.Get(job.Header.Id); !unchanged(current) || !journaled(current) {
		return unchanged(current), nil
	}
	_, err := s.Jobs.Change(s.ctx, job.Header.Id, func(current *transcribepb.Job) error {
		if !unchanged(current) {
			return work.ErrClaimed
		}
		current.JournaledRevision = 0
		return nil
	})
	return err == nil, err
}
