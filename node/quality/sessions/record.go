package sessions

import (
	"cmp"
	"strings"
	"sync"
	"time"

	"maille/node/quality/connevent"
	"maille/node/quality/sessions/verdict"
	"maille/node/room/quirks"
	"maille/node/rtc"
	"maille/node/signal"
	pb "maille/proto/sessions"
)

// connections turns the events of clients' connections into session records.
type connections struct {
	service *Service
	open    sync.Map // *connection by *signal.Join
}

// connection is used only by the loop of its room.
type connection struct {
	recorder *Recorder
	path     rtc.Path // as last recorded, without the RTT
	steps    connevent.Steps
	keys     rtc.KeyExchange
}

func (cs *connections) observe(e connevent.Event) {
	switch e.Kind {
	case connevent.Refused:
		p := describe(e)
		p.JoinFailure = e.Reason
		cs.service.Refuse(p)
	case connevent.Joined:
		p := describe(e)
		p.EntryNode = cmp.Or(e.Join.Entry, cs.service.deps.Config.Name)
		if e.Join.Reconnect {
			p.Resumes++
			addEvent(p, e, "takeover", e.Join.ReconnectReason.String())
		}
		if r := cs.service.Begin(p); r != nil {
			cs.open.Store(e.Join, &connection{recorder: r})
		}
	default:
		if e.Kind == connevent.Ended {
			defer cs.open.Delete(e.Join)
		}
		if c, ok := cs.open.Load(e.Join); ok {
			c.(*connection).record(e)
		}
	}
}

func (c *connection) record(e connevent.Event) {
	path := rtc.Path{Transport: e.Path.Transport, Remote: e.Path.Remote}
	if e.Kind != connevent.Sampled || path != c.path || e.Steps != c.steps || e.KeyExchange != c.keys {
		c.recorder.Update(func(p *pb.Session) {
			if path != c.path && c.path.Transport != rtc.NoTransport {
				addEvent(p, e, "path_changed", c.path.Transport.String()+" to "+path.Transport.String())
			}
			applyEvent(p, e)
		})
		c.path, c.steps, c.keys = path, e.Steps, e.KeyExchange
	}
	switch e.Kind {
	case connevent.Sampled:
		c.recorder.Sample(e.Sample)
	case connevent.Ended:
		c.recorder.End(e.Reason)
	}
}

// describe returns what is known about a session before its media connects.
func describe(e connevent.Event) *pb.Session {
	j, c := e.Join, e.Join.Client
	return &pb.Session{
		Sid: e.Sid, Identity: j.Identity, User: j.Claims.User, Label: j.Claims.Label, Room: j.Room, RoomSid: e.RoomSid, AllowedRegions: e.Regions,
		Kind: strings.ToLower(j.Claims.ParticipantKind().String()), StartMs: e.At.UnixMilli(),
		Placement: string(j.Placement), Prefix: j.RemoteAddr, TraceId: j.TraceID,
		Client: &pb.Client{
			Sdk: sdk(j), Version: c.Version, Protocol: uint32(max(c.Protocol, 0)), Os: c.Os, OsVersion: c.OsVersion,
			Browser: c.Browser, BrowserVersion: c.BrowserVersion, Device: c.DeviceModel, Network: c.Network,
		},
	}
}

func sdk(j *signal.Join) string {
	switch {
	case j.Client.OtherSdks != quirks.ViaHTTP:
		return strings.ToLower(j.Client.Sdk.String())
	case len(j.Tracks) > 0:
		return "whip"
	}
	return "whep"
}

func applyEvent(p *pb.Session, e connevent.Event) {
	p.RoomSid, p.AllowedRegions, p.Transport, p.JoinSteps = e.RoomSid, e.Regions, e.Path.Transport.String(), joinSteps(e)
	p.DtlsVersion, p.KeyExchange = e.KeyExchange.Version, e.KeyExchange.Group
	if e.Path.Remote.IsValid() { // the signalling address may be a proxy's, or forged
		p.Prefix = e.Path.Remote.String()
	}
	if e.Crash != "" {
		addEvent(p, e, verdict.CrashEvent, string(e.Crash))
	}
	switch {
	case e.Kind == connevent.Resumed:
		p.Resumes++
		addEvent(p, e, "resume", e.Reason)
	case e.Kind == connevent.Unreachable:
		addEvent(p, e, "media_unreachable", "")
	case e.Kind == connevent.Recovered:
		addEvent(p, e, "media_recovered", "")
	case e.Kind == connevent.Ended && !e.Connected:
		p.JoinFailure = joinFailure(e)
	}
}

func addEvent(p *pb.Session, e connevent.Event, name, detail string) {
	p.Events = append(p.Events, &pb.Event{TimeMs: e.At.UnixMilli(), Name: name, Detail: detail})
}

// joinSteps returns the durations of the completed steps.
func joinSteps(e connevent.Event) (out []*pb.JoinStep) {
	add := func(name string, from, to time.Time) {
		if !to.IsZero() {
			out = append(out, &pb.JoinStep{Name: name, DurationMs: uint32(max(to.Sub(cmp.Or(from, to)).Milliseconds(), 0))})
		}
	}
	s := e.Steps
	add("placement", e.Join.Arrived, s.Placed)
	add("admission", s.Placed, s.Admitted)
	add(rtc.StepICE, s.Admitted, s.ICE)
	add(rtc.StepDTLS, s.ICE, s.DTLS)
	add(rtc.StepReceived, s.DTLS, s.FirstReceived)
	add(rtc.StepSent, s.DTLS, s.FirstSent)
	return out
}

func joinFailure(e connevent.Event) string {
	switch {
	case !e.Negotiated:
		return verdict.NoSDP
	case !e.Stalled:
		return verdict.LeftEarly
	case e.Steps.ICE.IsZero():
		return verdict.NoICE
	}
	return verdict.NoDTLS
}
