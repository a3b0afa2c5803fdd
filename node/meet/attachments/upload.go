package attachments

import (
	"context"
	"crypto/rand"
	"errors"
	"slices"
	"time"

	"maille/mesh/view"
	"maille/node/meet/credentials"
	"maille/node/meet/directory"
	"maille/node/meet/webapi"
	"maille/placement/state"
	meetpb "maille/proto/meet"
)

// copyCount lets an upload and a file survive the loss of one node.
const copyCount = 2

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
	v, err := s.newSurvey(c.Ctx, a.Meeting)
	if err != nil {
		return nil, err
	}
	if !fitsMeeting(a, v.attachments(), meetingSizeLimit) {
		return nil, errFull
	}
	if err := s.place(c.Ctx, a, v); err != nil {
		return nil, err
	}
	s.metrics.count(eventCreated)
	return map[string]string{"id": a.Id}, nil
}

// place succeeds if at least one node reserves the space.
func (s *Service) place(ctx context.Context, a *meetpb.Attachment, v *survey) error {
	placed, failure := 0, error(webapi.ErrUnavailable)
	for _, node := range s.candidates(v) {
		if err := s.peers.reserve(ctx, node, a); err == nil {
			placed++
		} else if isNoSpace(err) {
			failure = errFull
		}
		if placed == copyCount {
			break
		}
	}
	if placed == 0 {
		return failure
	}
	return nil
}

// candidates orders the nodes for a new copy: this one, then the nearest, and last those that are about to restart.
func (s *Service) candidates(v *survey) []string {
	c := s.opts.Cluster
	rank := func(node string) int {
		switch n, _ := c.Members().Node(node); {
		case n.State != view.Serving:
			return 2
		case node != c.Self():
			return 1
		}
		return 0
	}
	return slices.SortedStableFunc(slices.Values(v.nodes), func(a, b string) int { return rank(a) - rank(b) })
}

// upload stores one chunk. A holder that misses a chunk refuses the later ones, and Repair completes its copy. The
// response says how long the nodes took, which the page must not mistake for a queue on its own line.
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
	err = s.withHolders(c, offset, func(a *meetpb.Attachment, holders []holder) error {
		if a.Uploader != c.Pass.Attendee.Person() {
			return webapi.ErrForbidden
		}
		if offset+int64(len(data)) > a.Size {
			return webapi.Invalid("the chunk ends beyond the file's %d bytes", a.Size)
		}
		return s.onAll(holders, func(node string) error { return s.peers.write(c.Ctx, node, a, offset, data) })
	})
	if err != nil {
		return nil, err
	}
	s.metrics.addBytes(transferUpload, len(data))
	return map[string]int64{"took_ms": time.Since(start).Milliseconds()}, nil
}

// remove is idempotent. One holder must learn of the deletion, and Repair passes it on to the others.
func (s *Service) remove(c *webapi.Call) (any, error) {
	if _, err := s.newSurvey(c.Ctx, c.Meeting.Id); err != nil { // the cached one can lack the readers' nodes
		return nil, err
	}
	err := s.withHolders(c, 0, func(a *meetpb.Attachment, holders []holder) error {
		if a.Uploader != c.Pass.Attendee.Person() && !c.Role().Moderates() {
			return webapi.ErrForbidden
		}
		// Anyone who has read a file's message can repeat its ID in one that a moderator will delete.
		sender := c.R.URL.Query().Get("sender")
		if sender != "" && a.Uploader != credentials.ParseAttendee(sender).Person() {
			return nil
		}
		return s.onAll(holders, func(node string) error { return s.peers.delete(c.Ctx, node, a) })
	})
	if errors.Is(err, errGone) {
		return nil, nil
	}
	return nil, err
}
