// Package activity defines what each part of the meeting service must do with the data that it keeps. The service
// registers an activity's routes through the same interface, so none can run without an answer to each question.
package activity

import (
	"context"

	adminpb "maille/proto/admin"
)

// Activity is something that participants do in a meeting, such as chatting or voting. The inventory in docs/users.md
// lists what each one stores.
type Activity interface {
	// Serve registers the routes.
	Serve()
	// End forgets what lasts only as long as a room, which need not be a meeting's. It reports whether the call has
	// produced something that the next call on the same link must not get.
	End(room string) (leftovers bool)
	// Export adds all that ErasePerson would erase to a report.
	Export(ctx context.Context, who Person, to *adminpb.UserReport)
	// ErasePerson can be repeated after an error.
	ErasePerson(ctx context.Context, who Person) error
	// EraseMeeting is called once a meeting has been deleted.
	EraseMeeting(id string) error
	// DelaysExpiry reports whether a meeting has records that would be lost with it. Its link then outlasts them.
	DelaysExpiry(id string) bool
}

// Person is someone whose data an operator exports or erases. Any field may be empty.
type Person struct {
	User string
	// Address is in lower case, as a list of members has it. A member needs no account.
	Address string
	// Identities are those of the user's calls.
	Identities []string
}

// Transient implements the lasting part of Activity for one whose data all expires within a day of the call.
type Transient struct{}

// Export implements Activity.
func (Transient) Export(context.Context, Person, *adminpb.UserReport) {}

// ErasePerson implements Activity.
func (Transient) ErasePerson(context.Context, Person) error { return nil }

// EraseMeeting implements Activity.
func (Transient) EraseMeeting(string) error { return nil }

// DelaysExpiry implements Activity.
func (Transient) DelaysExpiry(string) bool { return false }
