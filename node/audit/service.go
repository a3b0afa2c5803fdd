package audit

import (
	"cmp"
	"errors"
	"net/netip"
	"slices"
	"strconv"
	"time"

	"maille/node/api"
	"maille/node/audit/forward"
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
	log       *Log               // nil discards all entries
	forwarder *forward.Forwarder // nil unless audit.forward is set
	trusted   func(proxy netip.Addr) bool
	events    *feature.Events
}

// New opens the audit log specified in the node's configuration, if any.
func New(d feature.Deps) (*Service, error) {
	s, c := &Service{trusted: d.Config.TrustsProxy, events: d.Events}, d.Config.Audit
	d.Metrics(NewMetrics(s.stats))
	if c.Dir == "" && c.Forward == "" {
		return s, nil
	}
	cfg := Config{
		Dir: c.Dir, Node: d.Config.Name, FullAddresses: c.Addresses == config.Full,
		Now: time.Now, Log: d.Log, Faults: d.Faults,
	}
	var err error
	if c.Forward != "" {
		s.forwarder, err = startForwarder(d)
		if err != nil {
			return nil, err
		}
		cfg.Forward = s.forwarder.Send
	}
	s.log, err = Open(cfg)
	if err != nil {
		return nil, errors.Join(err, s.Close())
	}
	d.Events.Subscribe(s.event)
	d.Events.SubscribeRefusedCalls(s.refusedCall)
	return s, nil
}

// Close flushes the log.
func (s *Service) Close() error {
	s.log.Close()
	if s.forwarder != nil {
		s.forwarder.Close()
	}
	return nil
}

// stats returns zeros on a node without an audit log.
func (s *Service) stats() (written, dropped uint64) {
	written, dropped = s.log.Stats()
	if s.forwarder != nil {
		dropped += s.forwarder.Status().Dropped.Total()
	}
	return written, dropped
}

// Joined logs a join. It is called on the node that the client connected to, which knows the client's address.
func (s *Service) Joined(j *signal.Join, r *livekit.JoinResponse) {
	p := r.GetParticipant()
	s.log.Write(Entry{
		Event: Join, Room: j.Room, RoomSid: r.GetRoom().GetSid(), Participant: j.Identity, ParticipantSid: p.GetSid(),
		Address: j.Route.Client(s.trusted), Key: j.Claims.Key, Grants: grants(p),
	})
}

// Denied logs a refused join.
func (s *Service) Denied(d signal.Denial) {
	e := Entry{Event: JoinRefused, Address: d.Route.Client(s.trusted), Reason: d.Reason}
	if d.Status != 0 {
		e.Result = strconv.Itoa(d.Status)
	}
	if c := d.Claims; c != nil {
		e.Key, e.Participant = c.Key, c.Identity
		if c.Video != nil {
			e.Room = c.Video.Room
		}
	}
	s.log.WriteRefusal(e)
}

func (s *Service) refusedCall(c feature.RefusedCall) {
	kind := kindSIP
	if c.Encoder {
		kind = kindIngress
	}
	s.log.WriteRefusal(Entry{Event: JoinRefused, Kind: kind, Room: c.Room, Trunk: c.Trunk, Address: c.Address.String(), Reason: c.Reason})
}

// auditedEvents maps the room events that are audited to their names in the audit log.
var auditedEvents = map[string]string{
	events.RoomStarted: RoomStarted, events.RoomFinished: RoomFinished,
	events.Joined: Join, events.Left: Leave, events.Aborted: Leave, events.GrantsChanged: GrantsChanged,
	"egress_started": RecordingStarted, "egress_ended": RecordingEnded,
	"ingress_started": IngressStarted, "ingress_ended": IngressEnded,
}

func (s *Service) event(e *livekit.WebhookEvent) {
	if auditedEvents[e.Event] == "" || e.Event == events.Joined && kindOf(e.Participant) == "" {
		return // Joined logs the participants that have a signalling connection
	}
	line := eventEntry(e)
	if line.Kind == kindSIP {
		line.Address = s.events.CallAddress(line.Call).String()
	}
	if in := e.IngressInfo; in != nil {
		line.Room, line.RoomSid, line.Participant, line.Ingress = in.RoomName, in.State.GetRoomId(), in.ParticipantIdentity, in.IngressId
		line.Address, line.Result = s.events.CallAddress(in.State.GetResourceId()).String(), in.State.GetStatus().String()
	}
	s.log.Write(line)
}

const (
	kindSIP       = "sip"
	kindIngress   = "ingress"
	kindForwarded = "forwarded"

	// ingressAttribute holds the ingress ID. Any token can claim the kind INGRESS.
	ingressAttribute = "ingress.ingressID"
)

func kindOf(p *livekit.ParticipantInfo) string {
	switch {
	case slices.Contains(p.GetKindDetails(), livekit.ParticipantInfo_FORWARDED):
		return kindForwarded
	case p.GetKind() == livekit.ParticipantInfo_SIP:
		return kindSIP
	case p.GetKind() == livekit.ParticipantInfo_INGRESS && p.Attributes[ingressAttribute] != "":
		return kindIngress
	}
	return ""
}

func eventEntry(e *livekit.WebhookEvent) Entry {
	p, r := e.Participant, e.EgressInfo
	line := Entry{
		Event: auditedEvents[e.Event], Room: cmp.Or(e.Room.GetName(), r.GetRoomName()), RoomSid: cmp.Or(e.Room.GetSid(), r.GetRoomId()),
		Participant: p.GetIdentity(), ParticipantSid: p.GetSid(), Recording: r.GetEgressId(),
	}
	switch line.Event {
	case Join:
		line.Kind, line.Grants = kindOf(p), grants(p)
		line.Trunk, line.Call = p.GetAttributes()["sip.trunkID"], p.GetAttributes()["sip.callID"]
		line.Ingress = p.GetAttributes()[ingressAttribute]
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
func (s *Service) Called(c api.Call) { s.log.Write(callEntry(APICall, c)) }

// CallRefused logs a server API call that was refused before its method ran.
func (s *Service) CallRefused(c api.Call) { s.log.WriteRefusal(callEntry(APICallRefused, c)) }

func callEntry(event string, c api.Call) Entry {
	return Entry{
		Event: event, Room: c.Room, Participant: c.Participant, Recording: c.Recording, Ingress: c.Ingress, Address: c.Address,
		Key: c.Key, Caller: c.Caller, User: c.User, Method: c.Method, Result: c.Result, Reason: c.Reason,
	}
}

// Action describes a call of the admin service. No field may contain a secret.
type Action struct {
	Method string // such as "AddKey"
	// Caller says who made the call, such as the name in an operator's certificate. Address is their IP address.
	Caller, Address string
	// Target is the API key, node or setting that the call acts on.
	Target, Room, Participant string
	Result                    string // "ok" or an error code
	// Refused is true if the caller was not authorized. Such lines are rate-limited.
	Refused bool
}

// Operated logs an operator's action.
func (s *Service) Operated(a Action) {
	e := Entry{
		Event: AdminCall, Method: a.Method, Caller: a.Caller, Address: a.Address,
		Target: a.Target, Room: a.Room, Participant: a.Participant, Result: a.Result,
	}
	if a.Refused {
		e.Event = AdminCallRefused
		s.log.WriteRefusal(e)
		return
	}
	s.log.Write(e)
}
