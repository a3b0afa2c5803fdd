package transcripts

import (
	"context"
	"errors"
	"time"

	"maille/node/files"
	"maille/node/transcripts/transcript"
	filespb "maille/proto/files"
	"maille/proto/livekit"
	transcribepb "maille/proto/transcribe"
)

const (
	// storageTimeout limits one attempt to read or write the files.
	storageTimeout = time.Minute
	// indexTimeout is how long after a claim a missing file may just not be listed on this node yet.
	indexTimeout = 5 * storageTimeout
)

// DraftOf describes one format of a transcript, or of its minutes.
func DraftOf(h *transcribepb.Header, kind filespb.Kind, extension string) files.Draft {
	return files.Draft{Room: h.Room, Group: h.Id, Kind: kind, Extension: extension, Regions: h.Regions, Started: time.UnixMilli(h.StartedMs)}
}

// File is one format of a document.
type File struct {
	Extension string
	Data      []byte
}

// Fence ranks a write among those of other claims; see files.Draft.
type Fence struct {
	version   int64
	contested bool
	lineage   *filespb.Lineage
}

// FenceOf returns the rank of the writes of a claim.
func FenceOf(claim *transcribepb.Job) Fence {
	return Fence{version: claim.VersionNs, contested: claim.Contested}
}

// writeTranscript writes the JSON file last, because journals are removed once it contains them.
func (s *Service) writeTranscript(
	at Fence, h *transcribepb.Header, doc *transcript.Document,
) ([]*livekit.FileInfo, error) {
	text := doc.Layout(s.parts.Describe(h.Room, doc.Started)).Markdown()
	return s.WriteFiles(at, h, filespb.Kind_TRANSCRIPT, doc,
		File{"vtt", doc.WebVTT()}, File{"md", text}, File{"json", doc.JSON()})
}

// WriteFiles stores the formats of a transcript, or of its minutes, in order, and commits their index entries.
func (s *Service) WriteFiles(
	at Fence, h *transcribepb.Header, kind filespb.Kind, doc *transcript.Document, formats ...File,
) (results []*livekit.FileInfo, err error) {
	ctx, cancel := context.WithTimeout(s.ctx, storageTimeout)
	defer cancel()
	for _, f := range formats {
		d := DraftOf(h, kind, f.Extension)
		d.Started, d.Duration = doc.Started, doc.Duration()
		d.Version, d.Contested, d.Lineage = at.version, at.contested, at.lineage
		stored, location, err := s.parts.Files.Write(ctx, d, f.Data)
		if err == nil {
			err = s.parts.Files.AwaitCommit(ctx, d)
		}
		if err != nil {
			return nil, err
		}
		results = append(results, &livekit.FileInfo{
			Filename: stored.Path, Location: location, Size: stored.Size,
			StartedAt: stored.StartedNs, EndedAt: stored.StartedNs + stored.DurationNs, Duration: stored.DurationNs,
		})
	}
	return results, nil
}

// Read returns a stored transcript, or NotFound.
func (s *Service) Read(h *transcribepb.Header) (*transcript.Document, error) {
	ctx, cancel := context.WithTimeout(s.ctx, storageTimeout)
	defer cancel()
	data, err := s.parts.Files.Read(ctx, DraftOf(h, filespb.Kind_TRANSCRIPT, "json"))
	if err != nil {
		return nil, err
	}
	return transcript.Parse(data)
}

// deleted reports whether a host has deleted a transcript, or its meeting.
func (s *Service) deleted(h *transcribepb.Header) bool {
	return s.parts.Files.Deleted(DraftOf(h, filespb.Kind_TRANSCRIPT, "json"))
}

// MarkMinutes lists the minutes of a transcript as pending or failed.
func (s *Service) MarkMinutes(h *transcribepb.Header, version int64, state filespb.State) {
	d := DraftOf(h, filespb.Kind_MINUTES, "md")
	d.Version = version
	err := s.parts.Files.Mark(d, state)
	if err != nil && !errors.Is(err, files.ErrSuperseded) && !errors.Is(err, files.ErrDeleted) {
		s.deps.Log.Warn("failed to list the minutes of a transcript", "transcript", h.Id, "err", err)
	}
}

// recordingsOf returns the files of the meeting's recordings.
func (s *Service) recordingsOf(h *transcribepb.Header) (out []transcript.Recording) {
	for _, info := range s.parts.Recordings(&livekit.ListEgressRequest{RoomName: h.Room}).Items {
		if info.RoomId != h.RoomSid || info.Status == livekit.EgressStatus_EGRESS_FAILED || info.Status == livekit.EgressStatus_EGRESS_ABORTED {
			continue
		}
		partial := info.GetTrack() != nil || info.GetTrackComposite() != nil || info.GetParticipant() != nil
		for _, f := range info.FileResults {
			if f.StartedAt != 0 {
				out = append(out, transcript.Recording{ID: info.EgressId, Start: time.Unix(0, f.StartedAt), Duration: time.Duration(f.Duration), Partial: partial})
			}
		}
	}
	return out
}
