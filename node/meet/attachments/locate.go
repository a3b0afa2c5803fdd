package attachments

import (
	"errors"
	"slices"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/node/meet/webapi"
	meetpb "maille/proto/meet"
	"maille/relay/fault"
)

// errNoHolder means that none of the nodes that were tried could do it.
var errNoHolder = errors.New("no holder of the attachment has answered")

// withHolders calls try with the request's attachment and its holders. If that returns errNoHolder, it asks the nodes
// again and repeats the call. needed is how many bytes a copy must have for try to succeed.
func (s *Service) withHolders(c *webapi.Call, needed int64, try func(*meetpb.Attachment, []holder) error) error {
	id := c.R.PathValue("item")
	if !validID(id) || s.disk.get(c.Meeting.Id, id).GetDeleted() {
		return errGone
	}
	v, err := s.cachedSurvey(c.Ctx, c.Meeting.Id, id)
	for retried := false; err == nil; retried = true {
		a := v.attachment(id)
		if a == nil {
			return failureOf(v, id, needed)
		}
		if a.Deleted || a.Round != c.Meeting.Round {
			return errGone
		}
		if err := try(a, v.holders(id)); !errors.Is(err, errNoHolder) {
			return err
		}
		if retried {
			return failureOf(v, id, needed)
		}
		v, err = s.newSurvey(c.Ctx, c.Meeting.Id)
	}
	return err
}

func failureOf(v *survey, id string, needed int64) error {
	if v.mayHave(id, needed) {
		return webapi.ErrUnavailable
	}
	return errGone
}

// onAll calls fn concurrently for all holders, and succeeds if one of the calls does.
func (s *Service) onAll(holders []holder, fn func(node string) error) error {
	errs := slices.Repeat([]error{fault.ErrPanic}, len(holders))
	s.opts.Faults.Unit(fault.APICall, nil).Each(len(errs), len(errs), func(i int) { errs[i] = fn(holders[i].node) })
	switch {
	case slices.Contains(errs, nil):
		return nil
	case slices.ContainsFunc(errs, isNoSpace):
		return errFull
	}
	return errNoHolder
}

func isNoSpace(err error) bool { return status.Code(err) == codes.ResourceExhausted }
