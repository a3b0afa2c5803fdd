package helpdesk

import (
	"cmp"
	"context"
	"math"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"maille/node/meet/directory"
	adminpb "maille/proto/admin"
	pb "maille/proto/sessions"
)

// The history knows pseudonyms, user IDs and room names. This file translates what a caller tells the help desk.

// ListSessions also accepts a name or an address as the identity, and a title, an ID or a link as the room. A text that
// the history itself knows keeps its exact meaning.
func (d *Desk) ListSessions(ctx context.Context, req *pb.ListRequest) (*pb.ListResponse, error) {
	q := proto.CloneOf(req)
	if q.Identity != "" {
		if ids := idsOf(d.Users.Search(q.Identity)); len(ids) > 0 && (strings.Contains(q.Identity, "@") || !d.known(ctx, &pb.ListRequest{Identity: q.Identity})) {
			q.MoreIdentities = ids
		}
	}
	if id := directory.ParseID(q.Room); directory.ValidID(id) {
		q.MoreRooms = []string{directory.RoomName(id)}
	} else if q.Room != "" && !d.Directory.Empty() && !d.known(ctx, &pb.ListRequest{Room: q.Room}) {
		for _, m := range d.ListMeetings(&adminpb.ListMeetingsRequest{Find: q.Room, Limit: matchLimit + 1}).Meetings {
			q.MoreRooms = append(q.MoreRooms, m.Room)
		}
	}
	if max(len(q.MoreIdentities), len(q.MoreRooms)) > matchLimit {
		return nil, status.Errorf(codes.InvalidArgument, "more than %d users or meetings match; use an address or a link", matchLimit)
	}
	out, err := d.History.List(ctx, q)
	d.Label(out.GetSessions()...)
	return out, err
}

// known reports whether any session matches.
func (d *Desk) known(ctx context.Context, q *pb.ListRequest) bool {
	q.Limit = 1
	found, _ := d.History.List(ctx, q) // only fails for an invalid query
	return len(found.GetSessions()) > 0 || found.GetNextPageToken() != ""
}

// Label adds the names of users and the titles of meetings. It skips nil.
func (d *Desk) Label(list ...*pb.Session) {
	for _, s := range list {
		if _, ok := directory.MeetingID(s.GetRoom()); ok {
			s.UserName, s.Title = d.Users.Get(s.User).GetName(), d.Title(s.Room)
		}
	}
}

// Title returns the title of the meeting that a room belongs to, or "".
func (d *Desk) Title(room string) string {
	if id, ok := directory.MeetingID(room); ok {
		return d.Directory.Get(id).GetTitle()
	}
	return ""
}

// calls returns all sessions of an identity or a user.
func (d *Desk) calls(ctx context.Context, identity string, more ...string) (*pb.ListResponse, error) {
	all := new(pb.ListResponse)
	for q := (&pb.ListRequest{Identity: identity, MoreIdentities: more, Limit: math.MaxUint32}); ; {
		page, err := d.History.List(ctx, q)
		if err = cmp.Or(err, ctx.Err()); err != nil {
			return nil, err
		}
		if all.Sessions = append(all.Sessions, page.Sessions...); proto.Size(page.Coverage) >= proto.Size(all.Coverage) {
			all.Coverage = page.Coverage
		}
		if q.PageToken = page.NextPageToken; q.PageToken == "" {
			return all, nil
		}
	}
}

// EraseSessions also accepts a user's address, but no name, which could be another user's too.
func (d *Desk) EraseSessions(ctx context.Context, req *pb.EraseRequest) (*pb.EraseResponse, error) {
	if req.Identity == "" {
		return d.History.Erase(ctx, req) // which refuses it
	}
	ids := idsOf(d.Users.WithAddress(req.Identity))
	found, err := d.calls(ctx, req.Identity, ids...)
	if err != nil {
		return nil, err
	}
	out, err := d.eraseCalls(ctx, req.Identity, ids, found.Sessions)
	if err == nil {
		out.NothingFound = len(found.Sessions)+len(found.Coverage.WithheldRegions) == 0
	}
	return out, err
}

// eraseCalls includes the pseudonyms of the calls, under which other sessions blame an uplink.
func (d *Desk) eraseCalls(ctx context.Context, identity string, more []string, found []*pb.Session) (*pb.EraseResponse, error) {
	for _, s := range found {
		more = append(more, s.Identity)
	}
	slices.Sort(more)
	if deadline, ok := ctx.Deadline(); ok { // the operator must still learn which nodes have not answered
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, time.Until(deadline)*3/4)
		defer cancel()
	}
	return d.History.Erase(ctx, &pb.EraseRequest{Identity: identity, MoreIdentities: slices.Compact(more)})
}
