package transcribe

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

func draftOf(h *transcribepb.Header, kind filespb.Kind, extension string) files.Draft {
	return files.Draft{Room: h.Room, Group: h.Id, Kind: kind, Extension: extension, Regions: h.Regions, Started: time.UnixMilli(h.StartedMs)}
}

type file struct {
	extension string
	data      []byte
}

// fence ranks a write among those of other claims; see files.Draft.
type fence struct {
	version   int64
	contested bool
	lineage   *filespb.Lineage
}

func fenceOf(claim *transcribepb.Job) fence {
	return fence{version: claim.VersionNs, contested: claim.Contested}
}

// writeTranscript writes the JSON file last, because journals are removed once it contains them.
func (s *Service) writeTranscript(
	at fence, h *transcribepb.Header, doc *transcript.Document,
) ([]*livekit.FileInfo, error) {
	text := doc.Layout(s.parts.Describe(h.Room, doc.Started)).Markdown()
	return s.writeFiles(at, h, filespb.Kind_TRANSCRIPT, doc,
		file{"vtt", doc.WebVTT()}, file{"md", text}, file{"json", doc.JSON()})
}

// writeFiles stores the formats of a transcript, or of its minutes, in order, and commits their index entries.
func (s *Service) writeFiles(
	at fence, h *transcribepb.Header, kind filespb.Kind, doc *transcript.Document, formats ...file,
) (results []*livekit.FileInfo, err error) {
	ctx, cancel := context.WithTimeout(s.ctx, storageTimeout)
	defer cancel()
	for _, f := range formats {
		d := draftOf(h, kind, f.extension)
		d.Started, d.Duration = doc.Started, doc.Duration()
		d.Version, d.Contested, d.Lineage = at.version, at.contested, at.lineage
		stored, location, err := s.parts.Files.Write(ctx, d, f.data)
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

func (s *Service) readTranscript(h *transcribepb.Header) (*transcript.Document, error) {
	ctx, cancel := context.WithTimeout(s.ctx, storageTimeout)
	defer cancel()
	data, err := s.parts.Files.Read(ctx, draftOf(h, filespb.Kind_TRANSCRIPT, "json"))
	if err != nil {
		return nil, err
	}
	return transcript.Parse(data)
}

// deleted reports whether a host has deleted a transcript, or its meeting.
func (s *Service) deleted(h *transcribepb.Header) bool {
	return s.parts.Files.Deleted(draftOf(h, filespb.Kind_TRANSCRIPT, "json"))
}

func (s *Service) markMinutes(h *transcribepb.Header, version int64, state filespb.State) {
	d := draftOf(h, filespb.Kind_MINUTES, "md")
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
