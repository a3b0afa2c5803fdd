// Package groups has the breakout rooms of a meeting. Each group is an ordinary room, so nothing of it can reach
// another one.
//
//  1. plan.go and planedit.go store what the hosts prepare. routes.go opens and closes groups, and assign.go sends
//     participants to them. companion.go invites those who sit in a meeting room instead.
//  2. Package rights derives from those decisions in which room each person belongs.
//  3. Each node's enforcement, in package controls, calls Move (move.go) for its participants who are elsewhere.
//  4. view.go tells participants where they are, and hosts who is where.
package groups

import (
	"fmt"
	"log/slog"
	"net/http"
	"time"

	"google.golang.org/protobuf/types/known/wrapperspb"

	"maille/node/meet/webapi"
	"maille/node/store"
	meetpb "maille/proto/meet"
)

const (
	// groupLimit is what a host's list can show, and costs one server API call for each group at every refresh.
	groupLimit = 50
	// memberLimit is the number of people who can be assigned when the groups open, or in a plan.
	memberLimit = 1000
	// partyLimit is the number of interpreters and of those who stay with them. A move commits each separately.
	partyLimit = 50
	// minutesLimit is a working day.
	minutesLimit = 8 * 60
	// messageLimit fits a notice, in characters.
	messageLimit = 500
)

var (
	// planKind has the prepared groups of each meeting, by its ID. They last as long as the meeting's link.
	planKind = store.Kind{
		Name: "prepared groups", Prefix: "meet/plan/", MaxEntries: 100_000, MaxBytes: 64 << 20, Life: 24 * time.Hour,
	}
	// noteKind is shared, and has the calls for help and the reasons for which moves have failed.
	noteKind = store.Kind{
		Name: "notes on groups", Prefix: "meet/note/", MaxEntries: 50_000, MaxBytes: 8 << 20, Life: time.Hour,
		Relay: true,
	}
)

var (
	errTooLarge = webapi.Fail(http.StatusBadRequest, "groups_too_large", fmt.Sprintf(
		"the limits are %d groups, %d assigned participants and %d minutes", groupLimit, memberLimit, minutesLimit))
	errClosed   = webapi.Fail(http.StatusConflict, "groups_closed", "the groups are closed, or this one does not exist")
	errOpen     = webapi.Fail(http.StatusConflict, "groups_open", "other groups are open; close them first")
	errAssigned = webapi.Fail(http.StatusConflict, "groups_assigned", "a host assigns the groups")
	errWebinar  = webapi.Fail(http.StatusConflict, "groups_in_webinar", "a webinar cannot have groups; switch it off")

	errPlanChanged = webapi.Fail(http.StatusConflict, "plan_changed",
		"another host has changed the prepared groups; read them again")
)

// Users is the registry of those who have signed in.
type Users interface {
	// Get returns nil for an unknown ID.
	Get(id string) *meetpb.User
	// Holder returns the ID of the user with a verified address, or "".
	Holder(address string) string
}

// Options holds what the package needs from the node.
type Options struct {
	Log   *slog.Logger
	Store *store.Store
	// PlanLife is how long prepared groups are kept.
	PlanLife time.Duration
}

// Service is safe for concurrent use.
type Service struct {
	api   *webapi.Router
	opts  Options
	rooms webapi.Rooms
	users Users
	plans *store.Table[*meetpb.Groups]
	notes *store.Table[*wrapperspb.StringValue]
}

// New declares the tables.
func New(rt *webapi.Router, rooms webapi.Rooms, users Users, o Options) *Service {
	return &Service{
		api: rt, opts: o, rooms: rooms, users: users,
		plans: store.NewTable(o.Store, planKind, usersOf),
		notes: store.NewTable[*wrapperspb.StringValue](o.Store, noteKind, nil),
	}
}

// Serve registers the routes.
func (s *Service) Serve() {
	s.api.Meeting("POST /companion", s.setCompanion)
	s.api.Meeting("GET /groups", s.show)
	s.api.Meeting("POST /groups/plan", s.savePlan)
	s.api.Meeting("POST /groups/open", s.open)
	s.api.Meeting("POST /groups/add", forSameGroups(s.add))
	s.api.Meeting("POST /groups/return", forSameGroups(s.allowReturn))
	s.api.Meeting("POST /groups/assign", forSameGroups(s.assign))
	s.api.Meeting("POST /groups/choose", forSameGroups(s.choose))
	s.api.Meeting("POST /groups/help", forSameGroups(s.askForHelp))
	s.api.Meeting("POST /groups/timer", forSameGroups(s.setTimer))
	s.api.Meeting("POST /groups/message", forSameGroups(s.sendMessage))
	s.api.Meeting("POST /groups/close", forSameGroups(s.close))
}
