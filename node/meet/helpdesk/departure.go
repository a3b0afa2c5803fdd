package helpdesk

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/node/api"
	"maille/node/meet/directory"
	adminpb "maille/proto/admin"
	meetpb "maille/proto/meet"
)

// resolve returns the ID of the one user whom an address or an ID names. An owner need not be in the registry.
func (d *Desk) resolve(text string) (string, error) {
	switch ids := idsOf(d.Users.WithAddress(text)); {
	case d.Users.Get(text) != nil || len(d.Directory.HostedBy(text)) > 0:
		return text, nil
	case len(ids) == 1:
		return ids[0], nil
	case len(ids) > 1:
		return "", status.Errorf(codes.InvalidArgument, "%d accounts have this address; use one of their IDs: %s", len(ids), strings.Join(ids, ", "))
	}
	return "", status.Errorf(codes.InvalidArgument, "no user has the address or ID %.300q; search by name or by a meeting's title:  maille user find TEXT", text)
}

// ShowUser returns what is stored about a user.
func (d *Desk) ShowUser(ctx context.Context, q *adminpb.UserRequest) (*adminpb.UserReport, error) {
	if r := d.memberWithoutAccount(ctx, q.User); r != nil {
		return r, nil
	}
	id, err := d.resolve(q.User)
	if err != nil {
		return nil, err
	}
	calls, err := d.calls(ctx, id)
	if err != nil {
		return nil, err
	}
	d.Label(calls.Sessions...)
	r := &adminpb.UserReport{User: describeUser(id, d.Users.Get(id)), SignIns: uint32(len(d.SignIn.Sessions(id))), Sessions: calls.Sessions, Coverage: calls.Coverage}
	attended := make(map[string]bool)
	for _, m := range d.Directory.HostedBy(id) {
		r.Meetings, attended[m.Id] = append(r.Meetings, d.Describe(m)), true
	}
	for _, s := range r.Sessions {
		attended[directory.ParseID(s.Room)] = true
	}
	d.addActivities(ctx, r, q.User)
	for _, v := range r.Attendance {
		attended[v.Meeting] = true
	}
	r.MeetingsWithFiles = d.withFiles(slices.Sorted(maps.Keys(attended)))
	return r, nil
}

func (d *Desk) withFiles(meetings []string) []string {
	return slices.DeleteFunc(meetings, func(id string) bool { return len(d.Files.List(directory.RoomName(id))) == 0 })
}

// SignOutUser ends a user's sign-ins and calls.
func (d *Desk) SignOutUser(ctx context.Context, q *adminpb.UserRequest) (*adminpb.UserReport, error) {
	r, err := d.ShowUser(ctx, q)
	if err != nil || r.User.Id == "" {
		return r, err
	}
	return r, d.signOut(ctx, r)
}

func (d *Desk) signOut(ctx context.Context, r *adminpb.UserReport) error {
	if err := d.SignIn.SignOut(ctx, r.User.Id); err != nil {
		return unfinished("end the user's sign-ins and calls", err)
	}
	return nil
}

// TransferUser gives the meetings that a user owns to another, even beyond meetings.per_user. It reports the new owner
// and those meetings.
func (d *Desk) TransferUser(ctx context.Context, q *adminpb.UserRequest) (*adminpb.UserReport, error) {
	from, err := d.resolve(q.User)
	to, toErr := d.resolve(q.To)
	if err = cmp.Or(err, toErr); err != nil {
		return nil, err
	}
	r := &adminpb.UserReport{User: describeUser(to, d.Users.Get(to))}
	if to != q.To && !r.User.EmailTrusted {
		return nil, status.Errorf(codes.InvalidArgument, "the provider has not verified that address; if %q is the right user, use the ID %s", r.User.Name, to)
	}
	for _, m := range d.Directory.HostedBy(from) {
		if m.Owner != from {
			continue
		}
		if m, err = d.Directory.Update(ctx, m, func(m *meetpb.Meeting) { directory.HandOver(m, to) }); err != nil {
			return nil, unfinished("transfer a meeting", err)
		}
		r.Meetings = append(r.Meetings, d.Describe(m))
	}
	return r, nil
}

// EraseUser deletes the registry's entry last, so that it can be repeated after a failure.
func (d *Desk) EraseUser(ctx context.Context, q *adminpb.UserRequest) (*adminpb.UserReport, error) {
	r, err := d.ShowUser(ctx, q)
	if err != nil {
		return nil, err
	}
	id := r.User.Id
	if id == "" {
		return r, d.eraseFromActivities(ctx, personOf(r, q.User))
	}
	if !q.DeleteMeetings && slices.ContainsFunc(r.Meetings, func(m *adminpb.Meeting) bool { return m.Owner == id }) {
		return nil, status.Error(codes.FailedPrecondition, "nothing was erased, because the user owns meetings; add --delete-meetings, or first run:  maille user transfer USER --to USER")
	}
	if err := d.signOut(ctx, r); err != nil {
		return nil, err
	}
	for _, m := range d.Directory.HostedBy(id) {
		if m.Owner == id && q.DeleteMeetings {
			err = d.Delete(api.OnBehalfOf(ctx, "operator", ""), m)
		} else {
			_, err = d.Directory.Update(ctx, m, func(m *meetpb.Meeting) { directory.Dismiss(m, id) })
		}
		if err != nil {
			return nil, unfinished("remove the user from a meeting", err)
		}
	}
	// Before the calls, by which a repeated command finds older entries.
	if err := d.eraseFromActivities(ctx, personOf(r, q.User)); err != nil {
		return nil, err
	}
	erased, err := d.eraseCalls(ctx, id, nil, r.Sessions)
	if err == nil {
		err = d.Users.Erase(ctx, id)
	}
	if err != nil {
		return nil, unfinished("erase the user", err)
	}
	r.Pending, r.MeetingsWithFiles = erased.Pending, d.withFiles(r.MeetingsWithFiles)
	return r, nil
}

func unfinished(step string, err error) error {
	return status.Errorf(codes.FailedPrecondition, "cannot %s: %s; repeat the command to finish", step, status.Convert(err).Message())
}
