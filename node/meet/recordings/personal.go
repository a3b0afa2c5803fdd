package recordings

import (
	"context"

	"maille/node/meet/activity"
	"maille/node/meet/directory"
	adminpb "maille/proto/admin"
)

// This file implements activity.Activity.

// End does nothing: a recording and a transcript follow their room by themselves.
func (s *Routes) End(string) bool { return false }

// DelaysExpiry reports whether a meeting has files.
func (s *Routes) DelaysExpiry(id string) bool { return len(s.Files.List(directory.RoomName(id))) > 0 }

// EraseMeeting deletes its files, and the links that share them.
func (s *Routes) EraseMeeting(id string) error {
	for _, row := range s.shares.List(id + "/") {
		s.shares.Delete(row.ID)
	}
	return s.Files.DeleteAll(directory.RoomName(id))
}

// Export adds nothing, because nothing says who is in a file. The help desk lists the meetings to ask the hosts about.
func (s *Routes) Export(context.Context, activity.Person, *adminpb.UserReport) {}

// ErasePerson erases nothing, for the same reason.
func (s *Routes) ErasePerson(context.Context, activity.Person) error { return nil }
