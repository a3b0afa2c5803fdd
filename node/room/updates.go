package room

import (
	"maps"
	"slices"

	"google.golang.org/protobuf/proto"

	"maille/node/room/clientview"
	"maille/node/signal"
	"maille/proto/livekit"
)

// updates sends the changes of the room and its roster to the local clients.
type updates struct {
	room *Room

	promoted      []string              // identities; see sendPromoted
	listsInTokens bool                  // the last result of participantView.Listed was not empty
	resumed       map[*Participant]bool // those in local that have resumed at least once
	lastInfo      *livekit.Room         // room info last sent to clients
	rosterEncoder signal.RosterEncoder
}

// sendPromoted adds those who have sent data to the short rosters, once per tick. The page waits for a sender's name.
func (us *updates) sendPromoted() {
	if len(us.promoted) > 0 {
		us.writeTo(us.room.participantView.Current(us.promoted), func(p *Participant) bool {
			return p.list.shortRoster
		})
		us.promoted = nil
	}
}

func (us *updates) writeTo(updates []clientview.Update, concerns func(*Participant) bool) {
	var to []signal.Conn
	for _, p := range us.room.local {
		if p.conn != nil && concerns(p) {
			to = append(to, p.conn)
		}
	}
	for _, m := range clientview.Messages(updates, clientview.Viewer{}) {
		signal.WriteAll(m, to)
	}
}

func (us *updates) send(list []clientview.Update) { us.write(list, signal.WriteAll) }

func (us *updates) sendBatch() {
	r := us.room
	if batch := r.participantView.Due(r.env.Now()); r.participantView.Crowded() {
		us.write(batch, signal.WriteStaggered)
	} else {
		us.send(batch)
	}
}

func (us *updates) write(list []clientview.Update, write func(*livekit.SignalResponse, []signal.Conn)) {
	if len(list) == 0 {
		return
	}
	groups := make(map[clientview.Viewer][]signal.Conn)
	for _, p := range us.room.local {
		switch {
		case p.conn == nil:
		case !p.list.quietUntil.IsZero() || p.subscriber.DelaysMutes() || !clientview.Shared(list, p.list.viewer()):
			p.sendUpdates(list)
		default:
			groups[p.list.group()] = append(groups[p.list.group()], p.conn)
		}
	}
	for group, conns := range groups {
		for _, m := range clientview.Messages(list, group) {
			write(m, conns)
		}
	}
}

// sendRoomUpdate sends clients the room info if the recording state or the metadata has changed. Other changes trigger
// an update only if all is true.
func (us *updates) sendRoomUpdate(all bool) {
	now := us.room.info()
	write := signal.WriteAll
	if now.ActiveRecording == us.lastInfo.ActiveRecording && now.Metadata == us.lastInfo.Metadata {
		if !all || proto.Equal(now, us.lastInfo) {
			return
		}
		write = signal.WriteStaggered
	}
	us.lastInfo = now
	var to []signal.Conn
	for _, p := range us.room.local {
		if p.conn != nil {
			to = append(to, p.conn)
		}
	}
	write(livekit.Respond(&livekit.RoomUpdate{Room: now}), to)
}

// sendMissedDepartures sends resumed clients the departures that this node has learned of from tombstones.
func (us *updates) sendMissedDepartures() {
	r := us.room
	missed := r.participantView.Missed(r.env.Now())
	for p := range us.resumed {
		if len(missed) > 0 {
			p.sendUpdates(slices.DeleteFunc(slices.Clone(missed), func(u clientview.Update) bool {
				return u.Identity() == p.identity ||
					p.list.audience && !r.participantView.Lists(p.list.viewer(), u.Identity())
			}))
		}
		p.list.sendUnlisted()
	}
}

// sendChanges sends the result of Participants.Change to clients, and keeps the listings in their tokens current.
func (us *updates) sendChanges(all, own []clientview.Update) {
	r := us.room
	var added []string
	for _, u := range slices.Concat(all, own) {
		added = append(added, u.AddedTracks...)
	}
	for p := range us.resumed {
		if p.list.sendUnlisted(); len(added) > 0 {
			p.sub.Dropped(added)
		}
	}
	us.send(all)
	listed := r.participantView.Listed()
	concerned := maps.Keys(us.resumed)
	if listed != nil || us.listsInTokens {
		concerned = maps.Values(r.local)
	}
	for p := range concerned {
		if p.list.setListing(listed) {
			p.token.refresh()
		}
	}
	us.listsInTokens = listed != nil
	for _, u := range own {
		if p := r.local[u.Identity()]; p != nil {
			p.sendUpdates([]clientview.Update{u})
		}
	}
}

func (p *Participant) sendUpdates(list []clientview.Update) {
	if !p.list.quietUntil.IsZero() {
		list = slices.DeleteFunc(slices.Clone(list), func(u clientview.Update) bool {
			return u.Identity() != p.identity
		})
	}
	if p.subscriber.DelaysMutes() {
		list = clientview.WithoutMutes(list, p.subscriber.DelayMute)
	}
	for _, m := range clientview.Messages(list, p.list.viewer()) {
		p.write(m)
	}
}

// sendDueMutes sends the mutes that had to wait until the client has heard the end of a turn.
func (p *Participant) sendDueMutes() {
	if identities := p.subscriber.DueMutes(); len(identities) > 0 {
		p.sendUpdates(p.room.participantView.Current(identities))
	}
}
