package audit

import (
	"cmp"
	"time"

	"maille/node/api"
	"maille/node/auth"
	"maille/node/config"
	"maille/node/feature"
	"maille/node/room/events"
	"maille/node/signal"
	"maille/proto/livekit"
)

// Service writes a node's joins, room events and API calls to the node's audit log. It discards them if no audit log is
// configured.
type Service struct {
	log *Log // nil discards all entries
}

// New opens the audit log specified in the node's configuration, if any.
func New(d feature.Deps) (*Service, error) {
	s, c := new(Service), d.Config.Audit
	if c.Dir == "" {
		return s, nil
	}
	var err error
	s.log, err = Open(Config{Dir: c.Dir, Node: d.Config.Name, FullAddresses: c.Addresses == config.Full, Now: time.Now, Log: d.Log})
	if err != nil {
		return nil, err
	}
	d.Events.Subscribe(s.event)
	return s, nil
}

// Close flushes the log.
func (s *Service) Close() error {
	s.log.Close()
	return nil
}

// Stats returns how many entries were written and dropped.
func (s *Service) Stats() (written, dropped uint64) { return s.log.Stats() }

// Joined logs a join. It is called on the node that the client connected to, which knows the client's address.
func (s *Service) Joined(j *signal.Join, r *livekit.JoinResponse) {
	p := r.GetParticipant()
	s.log.Write(Entry{
		Event: Join, Room: j.Room, RoomSid: r.GetRoom().GetSid(), Participant: j.Identity, ParticipantSid: p.GetSid(),
		Address: j.RemoteAddr, Key: j.Claims.Key, Grants: grants(p),
	})
}

// auditedEvents maps the room events that are audited to their names in the audit log.
var auditedEvents = map[string]string{
	events.RoomStarted: RoomStarted, events.RoomFinished: RoomFinished,
	events.Left: Leave, events.Aborted: Leave, events.GrantsChanged: GrantsChanged,
	"egress_started": RecordingStarted, "egress_ended": RecordingEnded,
}

func (s *Service) event(e *livekit.WebhookEvent) {
	if auditedEvents[e.Event] != "" {
		s.log.Write(eventEntry(e))
	}
}

func eventEntry(e *livekit.WebhookEvent) Entry {
	p, r := e.Participant, e.EgressInfo
	line := Entry{
		Event: auditedEvents[e.Event], Room: cmp.Or(e.Room.GetName(), r.GetRoomName()), RoomSid: cmp.Or(e.Room.GetSid(), r.GetRoomId()),
		Participant: p.GetIdentity(), ParticipantSid: p.GetSid(), Recording: r.GetEgressId(),
	}
	switch line.Event {
	case Leave:
		line.Reason = p.GetDisconnectReason().String()
	case GrantsChanged:
		line.Grants = grants(p)
	case RecordingEnded:
		line.Result = r.GetStatus().String()
	}
	return line
}

func grants(p *livekit.ParticipantInfo) *auth.Grants {
	g := new(auth.Grants)
	if p.GetPermission() != nil {
		g.SetPermission(p.Permission)
	}
	return g
}

// Called logs a server API call.
func (s *Service) Called(c api.Call) {
	s.log.Write(Entry{
		Event: APICall, Room: c.Room, Participant: c.Participant, Recording: c.Recording,
		Key: c.Key, Caller: c.Caller, Method: c.Method, Result: c.Result,
	})
}
