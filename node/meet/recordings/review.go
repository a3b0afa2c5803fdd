package recordings

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"net/http"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/node/files"
	"maille/node/meet/webapi"
	"maille/node/minutes/drafting"
	"maille/node/transcripts/transcript"
	filespb "maille/proto/files"
)

// Hosts correct and approve transcripts and minutes; see files.Edition. The routes take the original's item, and the
// version that the host has seen. A link shares an edition's own item, so it never shows later corrections before they
// are approved.

var errChanged = webapi.Fail(http.StatusConflict, "document_changed",
	"the document has changed since you opened it; open it again")

// edition returns the file of another edition, or nil.
func (s *Routes) edition(f *filespb.File, e files.Edition, extension string) *filespb.File {
	return s.Files.Listed(files.Draft{Room: f.Room, Group: e.Of(f.Group), Kind: f.Kind, Extension: extension})
}

// current returns the JSON file of the request's item, with its corrections.
func (s *Routes) current(c *webapi.Call) (*filespb.File, error) {
	c.Setting = c.R.PathValue("item")
	f, err := s.Files.Get(c.Room, c.Setting+".json")
	if err != nil || files.EditionOf(f.Group) != files.Original {
		return nil, errNoFile
	}
	return cmp.Or(s.edition(f, files.Edited, "json"), f), nil
}

// revise stores the result of change as an edition, unless another host or the model has been quicker.
func (s *Routes) revise(c *webapi.Call, version string, e files.Edition, change func(text) error) error {
	if err := s.API.Limits.Write(c); err != nil {
		return err
	}
	f, err := s.current(c)
	if err != nil {
		return err
	}
	err = s.Files.Revise(c.Ctx, draftOf(f, e), func(d files.Draft) error {
		f, err := s.current(c)
		if err != nil {
			return err
		}
		if files.Version(f) != version || s.edition(f, files.Edited, "md").GetState() == filespb.State_PENDING {
			return errChanged
		}
		return s.withText(c.Ctx, f, Hosts, func(ctx context.Context, t text) error {
			if err := change(t); err != nil {
				return err
			}
			return s.store(ctx, t, d)
		})
	})
	if status.Code(err) == codes.Aborted {
		return errChanged
	}
	return fileFailure(err)
}

// segmentEdits is a JSON array of corrections, or an object with a revision. A revision has no field of its own in the
// request, because a node of a release without revisions would ignore it and report success. Such a node cannot decode
// the object, and responds with the code "invalid".
type segmentEdits struct {
	corrections []transcript.Correction
	revision    *transcript.Revision
}

func (e *segmentEdits) UnmarshalJSON(data []byte) error {
	if !bytes.HasPrefix(data, []byte("{")) {
		return json.Unmarshal(data, &e.corrections)
	}
	decoder := json.NewDecoder(bytes.NewReader(data))
	decoder.DisallowUnknownFields() // a later release's revision must not be applied in part either
	return decoder.Decode(&e.revision)
}

func (s *Routes) edit(c *webapi.Call) (any, error) {
	var q struct {
		Version  string
		Segments segmentEdits
		drafting.Correction
	}
	if err := c.Decode(&q); err != nil {
		return nil, err
	}
	return nil, s.revise(c, q.Version, files.Edited, func(t text) (err error) {
		switch {
		case t.minutes != nil:
			err = t.minutes.Correct(q.Correction)
		case q.Segments.revision != nil:
			if err := t.transcript.Revise(*q.Segments.revision); err != nil {
				return webapi.Fail(http.StatusBadRequest, "invalid_revision", err.Error())
			}
		default:
			err = t.transcript.Correct(q.Segments.corrections)
		}
		if err != nil {
			return webapi.Invalid("%v", err)
		}
		return nil
	})
}

func (s *Routes) approve(c *webapi.Call) (any, error) {
	var q struct{ Version string }
	if err := c.Decode(&q); err != nil {
		return nil, err
	}
	return nil, s.revise(c, q.Version, files.Approved, func(t text) error {
		if t.minutes != nil {
			t.minutes.Approve()
		} else {
			t.transcript.Approve()
		}
		return nil
	})
}

// rewrite has the minutes written again from the corrected transcript. They replace the host's edits, but neither the
// original nor what was approved.
func (s *Routes) rewrite(c *webapi.Call) (any, error) {
	f, err := s.current(c)
	if err != nil || f.Kind != filespb.Kind_MINUTES {
		return nil, errNoFile
	}
	if err := s.API.Limits.Write(c); err != nil {
		return nil, err
	}
	err = s.Minutes.Rewrite(c.Ctx, f)
	if status.Code(err) == codes.FailedPrecondition {
		return nil, webapi.Fail(http.StatusConflict, "rewrite_unavailable", status.Convert(err).Message())
	}
	return nil, err
}

// deleteEditions deletes the corrections of an original, which is about to be deleted.
func (s *Routes) deleteEditions(room, item string) error {
	all := s.Files.List(room)
	for _, f := range all {
		original := &filespb.File{Group: files.Original.Of(f.Group), Kind: f.Kind}
		if f.Group == original.Group || files.Item(original) != item {
			continue
		}
		if err := s.Files.Delete(room, files.Item(f)); err != nil && status.Code(err) != codes.NotFound {
			return err
		}
	}
	return nil
}
