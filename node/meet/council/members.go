package council

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"

	"maille/node/meet/council/procedure"
	"maille/node/meet/names"
	"maille/node/meet/webapi"
	meetpb "maille/proto/meet"
)

// listRequest is the body of POST /council/members. The page of v1.4.0 only sends List.
type listRequest struct {
	List *string
	// Seen is the version of the list that this one replaces.
	Seen    string
	Answers map[string]bool
	// Successors is nil if the client cannot ask about departures.
	Successors map[uint32]procedure.Successor
}

type listResponse struct {
	Saved      bool                  `json:"saved"`
	Problems   []names.Problem       `json:"problems"`
	Unused     []string              `json:"unused"`
	Departures []procedure.Departure `json:"departures,omitempty"`
	Newcomers  []string              `json:"newcomers,omitempty"`
}

// errUnsettled ends the transaction of a list about which the host must be asked first.
var errUnsettled = errors.New("the list has departures")

// listVersion is a digest, so it needs no stored field, and also changes when a node of v1.4.0 saves the list.
func listVersion(c *meetpb.Council) string {
	digest := sha256.New()
	for _, m := range c.Members {
		fmt.Fprintf(digest, "%q %q\n", m.Name, m.Address)
	}
	return fmt.Sprintf("%.12x", digest.Sum(nil))
}

// saveMembers replaces the list with a pasted one. It saves nothing while a line is not accepted, or the host has not
// said what becomes of a member with ties.
func (s *Service) saveMembers(c *webapi.Call) (any, error) {
	var q listRequest
	if err := c.Decode(&q); err != nil || q.List == nil {
		return nil, cmp.Or(err, webapi.Invalid("list must be the text of the list, or empty to delete it"))
	}
	hints := names.Hints{Answers: q.Answers, Known: make(map[string]bool)}
	for _, m := range s.Of(c.Meeting.Id).Members {
		hints.Known[m.Name] = true
	}
	list, fits := webapi.ReadNames(*q.List, hints, memberLimit)
	if !fits {
		return nil, errTooMany
	}
	out := listResponse{
		Problems: append([]names.Problem{}, list.Problems...), Unused: append([]string{}, list.Unused...),
	}
	c.Setting = "refused"
	if len(list.Problems) > 0 {
		return out, nil
	}
	if err := s.mayStore(c); err != nil {
		return nil, err
	}
	for i, e := range list.Entries {
		if e.Name == "" { // a name is published, but an address is not
			name := cmp.Or(s.users.Get(s.users.Holder(e.Address)).GetName(), names.FromAddress(e.Address))
			list.Entries[i].Name = webapi.Truncate(name, webapi.NameLimit)
		}
	}
	err := s.change(c.Ctx, c.Meeting.Id, func(council *meetpb.Council) error {
		before, revision := listVersion(council), procedure.Revise(council, list.Entries)
		if q.Successors != nil {
			out.Departures, out.Newcomers = revision.Settle(q.Successors)
		}
		revision.Apply()
		switch {
		case q.Seen != "" && q.Seen != before && listVersion(council) != before: // a retry changes nothing
			return errChanged
		case len(out.Departures) > 0:
			return errUnsettled
		}
		return nil
	})
	if errors.Is(err, errUnsettled) {
		return out, nil
	}
	out.Saved, c.Setting = true, fmt.Sprint(len(list.Entries))
	return out, err
}
