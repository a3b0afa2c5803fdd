// Package procedure has a council's rules of procedure. It does no I/O.
//
//   - edits.go changes the list of members, the rules, and what the chair notes for one sitting.
//   - revision.go recognises a member in an edited list: by their name, by their address and a part of their name, or
//     despite a typing error.
//   - sitting.go says who attends, and gives each member at most one ballot.
//   - outcome.go derives the quorum and the outcome from a stored vote alone.
//   - suggest.go proposes which participant a member is.
package procedure

import (
	"slices"

	"maille/node/meet/rights"
	meetpb "maille/proto/meet"
)

// NoRoom is the Group of a participant who receives nothing from the room that they are in.
const NoRoom = "-"

// Participant is a person who is connected to one of the meeting's rooms.
type Participant struct {
	ID   rights.Attendee
	Name string
	// User and Address are only set for a signed-in user, and Address only if their provider has verified it.
	User, Address string
	// Group is "" for the main room, or NoRoom.
	Group string
	// JoinedMs is the Unix time of their earliest running session.
	JoinedMs int64
	// Hidden is true if a webinar's audience does not know of them.
	Hidden bool
}

// Status is a member's part in a vote. The values appear in the API.
type Status string

const (
	Present       Status = "present"
	Represented   Status = "represented"
	Absent        Status = "absent"
	NotTakingPart Status = "not_taking_part"
)

// Obstacle is why an absent member's proxy cannot be used. The values appear in the API.
type Obstacle string

const (
	HolderAbsent        Obstacle = "holder_absent"
	HolderNotTakingPart Obstacle = "holder_not_taking_part"
	// HolderOnPhone exists because a key that is pressed twice would cast the second ballot.
	HolderOnPhone Obstacle = "holder_on_phone"
)

// Place is how one member attends.
type Place struct {
	*meetpb.Member
	Status Status
	// Participant is nil unless the member is connected. Matched means that the chair has said who they are.
	Participant *Participant
	Matched     bool
	Obstacle    Obstacle
}

func (p Place) attends() bool { return p.Participant != nil || p.InRoom }

// Sitting is a council at one moment.
type Sitting struct {
	// Places is in the order of the list.
	Places []Place
	// Others are the participants who are no members.
	Others []Participant
	byID   map[uint32]*Place
}

// Attend takes the attendance. present has each person once, and notTakingPart has IDs of members.
func Attend(c *meetpb.Council, present []Participant, notTakingPart []uint32) Sitting {
	s := Sitting{Places: make([]Place, len(c.Members)), byID: make(map[uint32]*Place)}
	byAddress, byPerson := make(map[string]*Place), make(map[string]*Place)
	for i, m := range c.Members {
		place := &s.Places[i]
		place.Member, s.byID[m.Id], byAddress[m.Address], byPerson[m.Person] = m, place, place, place
	}
	delete(byAddress, "")
	// An address comes first, so that no match can give a signed-in member's ballot to another participant.
	var unrecognised []Participant
	for _, p := range present {
		if place := byAddress[p.Address]; place != nil && place.Participant == nil {
			place.Participant = &p
		} else {
			unrecognised = append(unrecognised, p)
		}
	}
	for _, p := range unrecognised {
		if place := byPerson[p.ID.Person()]; place != nil && place.Participant == nil {
			place.Participant, place.Matched = &p, true
		} else {
			s.Others = append(s.Others, p)
		}
	}
	for _, id := range notTakingPart {
		if place := s.byID[id]; place != nil {
			place.Status = NotTakingPart
		}
	}
	for i := range s.Places {
		if place := &s.Places[i]; place.Status != NotTakingPart {
			place.Status, place.Obstacle = s.statusOf(*place)
		}
	}
	return s
}

func (s Sitting) statusOf(p Place) (Status, Obstacle) {
	switch holder := s.byID[p.Holder]; {
	case p.attends():
		return Present, ""
	case holder == nil:
		return Absent, ""
	case holder.Status == NotTakingPart:
		return Absent, HolderNotTakingPart
	case !holder.attends():
		return Absent, HolderAbsent
	case !holder.InRoom && holder.Participant.ID.Kind() == rights.Phone:
		return Absent, HolderOnPhone
	}
	return Represented, ""
}

// DrawRoll enters each member in exactly one of a vote's three lists. In the roll, proxies follow the members' own
// ballots, so a voter's first ballot is their own.
func (s Sitting) DrawRoll(p *meetpb.Poll) {
	var own, proxies []*meetpb.Voter
	p.Absent, p.NotTakingPart = nil, nil
	for _, place := range s.Places {
		switch v := place.voter(); place.Status {
		case Present:
			own = append(own, v)
		case Represented:
			v = s.byID[place.Holder].voter()
			v.Member, v.ProxyFor, v.ProxyAddress = place.Id, place.Name, place.Address
			proxies = append(proxies, v)
		case Absent:
			p.Absent = append(p.Absent, v)
		case NotTakingPart:
			v.Attends = place.attends()
			p.NotTakingPart = append(p.NotTakingPart, v)
		}
	}
	p.Roll = slices.Concat(own, proxies)
}

func (p Place) voter() *meetpb.Voter {
	v := &meetpb.Voter{Member: p.Id, Name: p.Name, Address: p.Address, InRoom: p.InRoom, Matched: p.Matched}
	if who := p.Participant; who != nil {
		v.Person, v.User, v.Hidden = who.ID.Person(), who.User, who.Hidden
	}
	return v
}

// IsProxy reports whether a ballot is that of a represented member.
func IsProxy(v *meetpb.Voter) bool { return v.ProxyFor != "" || v.ProxyErased }

// OfMembers reports whether a vote's roll was drawn from a list of members.
func OfMembers(p *meetpb.Poll) bool { return len(p.Roll) > 0 && p.Roll[0].Member != 0 }
