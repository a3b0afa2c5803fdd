// Package council keeps a meeting's list of members, its rules and its proxies. Package procedure decides what follows
// from them, and package polls holds the votes.
package council

import (
	"context"
	"net/http"
	"time"

	"maille/node/meet/council/procedure"
	"maille/node/meet/names"
	"maille/node/meet/webapi"
	"maille/node/store"
	meetpb "maille/proto/meet"
)

// memberLimit exceeds the French National Assembly, and keeps a vote's entry in the store below 200 kB.
const memberLimit = 600

// councilKind is keyed by the meeting. An entry lasts as long as an unused link, from its last change or vote.
var councilKind = store.Kind{
	Name: "lists of members", Prefix: "meet/council/", MaxEntries: 100_000, MaxBytes: 128 << 20, Life: 24 * time.Hour,
	Advice: "lower meetings.expiry_days",
}

// councilSpace is the space of the store's locks, which is persisted.
const councilSpace = "councils"

// awaitsArrivals starts the label of a council that has proxies. The meeting's ID follows.
const awaitsArrivals = "proxies "

var errNoMembers = webapi.Fail(http.StatusConflict, "no_members", "this meeting has no list of members")

// Users is the registry of those who have signed in.
type Users interface {
	// Get returns nil for an unknown ID.
	Get(id string) *meetpb.User
	// Holder returns the ID of the user with a verified address, or "".
	Holder(address string) string
}

// Options holds what the package needs from the node.
type Options struct {
	Store *store.Store
	// Quorum reports whether Raft can commit.
	Quorum func() bool
	// Life is how long a list is kept after its last change or vote.
	Life time.Duration
}

// Service is safe for concurrent use.
type Service struct {
	api      *webapi.Router
	opts     Options
	rooms    webapi.Rooms
	users    Users
	councils *store.Table[*meetpb.Council]
}

// New declares the table.
func New(rt *webapi.Router, rooms webapi.Rooms, users Users, o Options) *Service {
	councils := store.NewTable(o.Store, councilKind, labelsOf)
	return &Service{api: rt, opts: o, rooms: rooms, users: users, councils: councils}
}

func labelsOf(c *meetpb.Council) (labels []string) {
	hasProxies := false
	for _, m := range c.Members {
		hasProxies = hasProxies || m.Holder != 0
		if m.Address != "" {
			labels = append(labels, m.Address)
		}
	}
	if hasProxies {
		labels = append(labels, awaitsArrivals+c.Meeting)
	}
	return labels
}

// Serve registers the routes.
func (s *Service) Serve() {
	s.api.Meeting("GET /council", s.show)
	s.api.Meeting("POST /council/members", s.saveMembers)
	s.api.Meeting("POST /council/rules", s.saveRules)
	s.api.Meeting("POST /council/sitting", s.saveNotes)
}

// Of returns a meeting's council, which may have no members.
func (s *Service) Of(meeting string) *meetpb.Council {
	c, ok := s.councils.Get(meeting)
	if !ok {
		c = procedure.New()
		c.Meeting = meeting
	}
	for _, member := range c.Members { // v1.4.0 and earlier could copy an address from a user's name
		member.Name = names.WithoutAddress(member.Name)
	}
	procedure.Lapse(c, s.api.Now())
	return c
}

// change applies an edit to the latest version of a council, and commits the result unless the edit fails.
func (s *Service) change(ctx context.Context, meeting string, edit func(*meetpb.Council) error) error {
	st := s.opts.Store
	_, err := store.Transact(ctx, st, func(tx *store.Tx) (none struct{}, _ error) {
		if err := tx.Lock(ctx, councilSpace, meeting); err != nil {
			return none, err
		}
		c := s.Of(meeting)
		if err := edit(c); err != nil {
			return none, err
		}
		return none, s.councils.CommitInFor(ctx, tx, meeting, c, s.opts.Life)
	})
	return err
}

// DrawRoll gives a vote the members' roll and rules. It commits, because only that proves that this node has every
// proxy that was acknowledged.
func (s *Service) DrawRoll(
	ctx context.Context, p *meetpb.Poll, present []procedure.Participant, notTakingPart []uint32,
) error {
	return s.change(ctx, p.Meeting, func(c *meetpb.Council) error {
		if len(c.Members) == 0 {
			return errNoMembers
		}
		procedure.OpenVote(c, p, present, notTakingPart, s.api.Now())
		return nil
	})
}

// NoteArrivals ends the proxies of the members among a node's participants.
func (s *Service) NoteArrivals(ctx context.Context, m *meetpb.Meeting, local []webapi.Occupant) error {
	if s.councils.Count(awaitsArrivals+m.Id) == 0 || !s.opts.Quorum() ||
		!procedure.MayEndProxies(s.Of(m.Id), s.describe(m, local)) {
		return nil
	}
	present, err := s.Participants(ctx, m)
	if !procedure.EndProxies(s.Of(m.Id), present) {
		return err
	}
	return s.change(ctx, m.Id, func(c *meetpb.Council) error {
		procedure.EndProxies(c, present)
		return nil
	})
}
