// Package helpdesk lets operators find users, their meetings and their calls, and handle a user's departure. Its errors are
// gRPC status errors.
package helpdesk

import (
	"cmp"
	"context"
	"slices"

	"maille/node/api"
	"maille/node/files"
	"maille/node/meet/activity"
	"maille/node/meet/directory"
	"maille/node/meet/names"
	"maille/node/meet/signin"
	"maille/node/meet/users"
	"maille/node/quality/sessions"
	adminpb "maille/proto/admin"
	meetpb "maille/proto/meet"
)

// Desk implements admin.HelpDesk.
type Desk struct {
	Directory  *directory.Directory
	Users      *users.Registry
	SignIn     *signin.Service
	History    *sessions.Service
	Files      *files.Service
	Activities []activity.Activity
	Call       api.Invoker
	// Delete deletes a meeting with its files.
	Delete func(context.Context, *meetpb.Meeting) error
}

const (
	// listLimit keeps a list of meetings within an admin response.
	listLimit = 100_000
	// matchLimit is the number of users, and of meetings, that a search returns or stands for.
	matchLimit = 100
)

// Describe returns a meeting without its links.
func (d *Desk) Describe(m *meetpb.Meeting) *adminpb.Meeting {
	return &adminpb.Meeting{
		Id: m.Id, Title: m.Title, Access: directory.AccessName(m.Access), Room: directory.RoomName(m.Id), CreatedMs: m.CreatedS * 1000, ExpiresMs: m.ExpiresS * 1000,
		Owner: m.Owner, OwnerName: d.Users.Get(m.Owner).GetName(), Organisers: m.Organisers,
		Encrypted: directory.Encrypted(m.Id),
	}
}

func describeUser(id string, u *meetpb.User) *adminpb.User {
	return &adminpb.User{
		Id: id, Name: u.GetName(), Email: u.GetEmail(), EmailTrusted: u.GetEmailTrusted(), MayCreate: u.GetMayCreate(), Colleague: u.GetColleague(),
		UpdatedMs: u.GetSignedInS() * 1000,
	}
}

func idsOf(rows []users.Row) (ids []string) {
	for _, row := range rows {
		ids = append(ids, row.ID)
	}
	return ids
}

// ListMeetings returns the newest meetings that match.
func (d *Desk) ListMeetings(q *adminpb.ListMeetingsRequest) *adminpb.ListMeetingsResponse {
	if m := d.Directory.Get(directory.ParseID(q.Find)); m != nil {
		return &adminpb.ListMeetingsResponse{Meetings: []*adminpb.Meeting{d.Describe(m)}, Total: 1}
	}
	out, limit := new(adminpb.ListMeetingsResponse), int(min(cmp.Or(q.Limit, listLimit), listLimit))
	title, owners := names.NewQuery(q.Find), append(idsOf(d.Users.WithAddress(q.Find)), q.Find)
	var found []*meetpb.Meeting
	newest := func() []*meetpb.Meeting {
		slices.SortFunc(found, func(a, b *meetpb.Meeting) int {
			return cmp.Or(cmp.Compare(b.CreatedS, a.CreatedS), cmp.Compare(a.Id, b.Id))
		})
		return found[:min(len(found), limit)]
	}
	for m := range d.Directory.All() {
		if !slices.Contains(owners, m.Owner) && !title.Matches(m.Title) {
			continue
		}
		out.Total++
		if found = append(found, m); len(found) >= 2*limit {
			found = newest()
		}
	}
	for _, m := range newest() {
		out.Meetings = append(out.Meetings, d.Describe(m))
	}
	return out
}

// Search finds users and meetings.
func (d *Desk) Search(text string) *adminpb.SearchResponse {
	rows, meetings := d.Users.Search(text), d.ListMeetings(&adminpb.ListMeetingsRequest{Find: text, Limit: matchLimit})
	out := &adminpb.SearchResponse{Meetings: meetings.Meetings, Truncated: max(len(rows), int(meetings.Total)) > matchLimit}
	slices.SortStableFunc(rows, func(a, b users.Row) int { return cmp.Compare(a.Value.Name, b.Value.Name) })
	for _, row := range rows[:min(len(rows), matchLimit)] {
		out.Users = append(out.Users, describeUser(row.ID, row.Value))
	}
	return out
}
