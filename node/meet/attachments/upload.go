package attachments

import (
	"context"
	"crypto/rand"
	"errors"
	"slices"
	"time"

	"maille/node/meet/credentials"
	"maille/node/meet/directory"
	"maille/node/meet/webapi"
	"maille/placement/state"
	meetpb "maille/proto/meet"
)

// create reserves the space of a file, so that a refusal comes before the upload.
func (s *Service) create(c *webapi.Call) (any, error) {
	var q struct{ Size int64 }
	if err := c.Decode(&q); err != nil {
		return nil, err
	}
	regions, anyRegion := state.Common(s.api.RegionsOf(c.Room), s.api.RegionsOf(c.Here))
	a := &meetpb.Attachment{
		Id: rand.Text(), Meeting: c.Meeting.Id, Round: c.Meeting.Round, Uploader: c.Pass.Attendee.Person(),
		Size: q.Size, CreatedMs: s.api.Now().UnixMilli(), Regions: regions, Rooms: s.openRooms(c.Meeting.Id),
	}
	if c.Pass.User == "" && !c.Role().Moderates() {
		a.Source = directory.Derive(c.Meeting, "source", c.Source())
	}
	switch {
	case !c.Controls.MayChat(c.Standing):
		return nil, webapi.ErrForbidden
	case a.Size <= 0:
		return nil, webapi.Invalid("size must be a positive number of bytes")
	case a.Size > s.fileLimit()+tagSize:
		return nil, errTooLarge
	case len(a.Rooms) == 0 && s.opts.Raft.Quorum():
		return nil, webapi.ErrNotStarted
	case !anyRegion:
		return nil, webapi.ErrRestricted
	}
	if _, err := s.survey(c.Ctx, a.Meeting); err != nil {
		return nil, err
	}
	if !s.index.add(a) {
		return nil, errFull
	}
	if err := s.place(c.Ctx, a); err != nil {
		s.drop(a)
		return nil, err
	}
	s.metrics.count(eventCreated)
	return map[string]string{"id": a.Id}, nil
}

// place stores the record, and an empty first block, for which its nodes reserve the space of the whole file.
func (s *Service) place(ctx context.Context, a *meetpb.Attachment) error {
	if err := s.putBlock(ctx, a, 0, nil); err != nil {
		return err
	}
	if err := s.putRecord(ctx, a); err != nil {
		return err
	}
	awaitCopy(ctx, s.blocks, ownerOf(a))
	return nil
}

// upload stores one chunk. The response says how long the nodes took, which the page must not mistake for a queue on
// its own line.
//
// The chunk has its second copy by then. With the parameter rewinds, that only holds for the last one, and otherwise for
// those before it, so that the copy is made while the page sends the next chunk. That page repeats both after a failure.
func (s *Service) upload(c *webapi.Call) (any, error) {
	offset, err := number(c, "offset")
	data, start := c.Body(), time.Now()
	switch {
	case err != nil:
		return nil, err
	case len(data) == 0:
		return nil, webapi.Invalid("the body must contain the chunk")
	case !c.Controls.MayChat(c.Standing):
		return nil, webapi.ErrForbidden
	}
	f, err := s.find(c)
	switch {
	case err != nil:
		return nil, err
	case f.Uploader != c.Pass.Attendee.Person():
		return nil, webapi.ErrForbidden
	case offset+int64(len(data)) > f.Size:
		return nil, webapi.Invalid("the chunk ends beyond the file's %d bytes", f.Size)
	}
	overlaps := c.R.URL.Query().Has("rewinds") && offset+int64(len(data)) < f.Size
	if overlaps {
		awaitCopy(c.Ctx, s.blocks, ownerOf(f.Attachment))
	}
	if err := s.write(c.Ctx, f, offset, data); err != nil {
		return nil, err
	}
	if !overlaps {
		awaitCopy(c.Ctx, s.blocks, ownerOf(f.Attachment))
	}
	s.metrics.addBytes(transferUpload, len(data))
	return map[string]int64{"took_ms": time.Since(start).Milliseconds()}, nil
}

// write refuses a chunk unless some node has the byte before it.
func (s *Service) write(ctx context.Context, f file, offset int64, data []byte) (err error) {
	var previous []byte
	if offset > 0 {
		if previous, err = s.block(ctx, f, (offset-1)/blockSize, int((offset-1)%blockSize)+1, true); err != nil {
			return err
		}
	}
	return s.eachSpan(spansOf(offset, data), func(p span) error {
		return s.putBlock(ctx, f.Attachment, p.block, slices.Concat(previous[:p.start], p.data))
	})
}

// remove is idempotent.
func (s *Service) remove(c *webapi.Call) (any, error) {
	f, err := s.find(c)
	// Anyone who has read a file's message can repeat its ID in one that a moderator will delete.
	switch sender := c.R.URL.Query().Get("sender"); {
	case errors.Is(err, errGone):
		return nil, nil
	case err != nil:
		return nil, err
	case f.Uploader != c.Pass.Attendee.Person() && !c.Role().Moderates():
		return nil, webapi.ErrForbidden
	case sender != "" && f.Uploader != credentials.ParseAttendee(sender).Person():
		return nil, nil
	}
	return nil, s.delete(c.Ctx, f)
}
