package webapi

import (
	"net/http"
	"slices"
	"time"

	"maille/node/meet/credentials"
	"maille/node/meet/directory"
	"maille/node/meet/rights"
	meetpb "maille/proto/meet"
)

// A meeting has a main room, and one more for each open group. This file is where the parts of the service learn which.

// returnPeriod is how long after the end of the groups their rooms may still have participants.
const returnPeriod = time.Minute

// ErrMainRoomOnly refuses what would produce a file in a group.
var ErrMainRoomOnly = Fail(http.StatusConflict, "main_room_only",
	"only the main room can be recorded or transcribed; return to it first")

// RoomOf returns the room in which a person belongs now. They stay in the main room while a quota forbids their
// group's.
func (rt *Router) RoomOf(c rights.Controls, s rights.Standing) string {
	group := c.Group(s, rt.Now())
	if room := directory.GroupRoom(c.Meeting.Id, group); group != "" && rt.Fits(room) {
		return room
	}
	return directory.RoomName(c.Meeting.Id)
}

// BelongsElsewhere reports whether a participant of a room has been sent to another room of its meeting.
func (rt *Router) BelongsElsewhere(room string, attributes map[string]string) bool {
	id, _ := directory.MeetingID(room)
	seat, seated := credentials.SeatOf(attributes)
	if !seated || rt.Decisions.LastGroups(id) == nil {
		return false
	}
	m := rt.Directory.Get(id)
	return m != nil && rt.RoomOf(rt.Decisions.Controls(m), rt.Decisions.Standing(m, seat.Attendee)) != room
}

// RoomsOf returns the rooms in which a meeting can have participants now, starting with the main room.
func (rt *Router) RoomsOf(id string) []string {
	rooms, groups := []string{directory.RoomName(id)}, rt.Decisions.LastGroups(id)
	if groups.GetEndsMs() != 0 && rt.Now().Sub(time.UnixMilli(groups.EndsMs)) > returnPeriod {
		return rooms
	}
	return append(rooms, GroupRooms(id, groups)...)
}

// RoomsFor is like RoomsOf, but starts with the caller's room.
func (rt *Router) RoomsFor(c *Call) []string {
	others := slices.DeleteFunc(rt.RoomsOf(c.Meeting.Id), func(room string) bool { return room == c.Here })
	return append([]string{c.Here}, others...)
}

// GroupRooms returns the rooms of a meeting's groups, which may be nil.
func GroupRooms(id string, groups *meetpb.Groups) (rooms []string) {
	for _, g := range groups.GetGroups() {
		rooms = append(rooms, directory.GroupRoom(id, g.Id))
	}
	return rooms
}

// AnyOpen reports whether Raft has one of the rooms.
func (rt *Router) AnyOpen(rooms []string) bool {
	st := rt.node.Raft.State()
	return slices.ContainsFunc(rooms, func(room string) bool { return st.Room(room) != nil })
}
