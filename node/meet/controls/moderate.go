package controls

import (
	"cmp"

	"maille/node/api"
	"maille/node/meet/credentials"
	"maille/node/meet/decisions"
	"maille/node/meet/rights"
	"maille/node/meet/webapi"
	"maille/proto/livekit"
	meetpb "maille/proto/meet"
)

// forTargets calls fn for the participant whom an order names, or for all in the caller's room.
func (s *Service) forTargets(c *webapi.Call, fn func(p webapi.Occupant, all bool) error) error {
	o, err := c.Order()
	if err != nil {
		return err
	}
	if o.All {
		all, err := s.opts.Rooms.All(c.Ctx, c.Here)
		return cmp.Or(err, s.opts.Rooms.ForEach(all, func(p webapi.Occupant) error { return fn(p, true) }))
	}
	p, err := s.opts.Rooms.Find(c.Ctx, s.api.RoomsFor(c), o.Identity)
	if err != nil {
		return err
	}
	return fn(p, false)
}

func (s *Service) mute(c *webapi.Call) (any, error) {
	return nil, s.forTargets(c, func(p webapi.Occupant, all bool) (failed error) {
		if all && p.Moderates() {
			return nil
		}
		for _, t := range p.Tracks {
			// Muting everybody leaves a presentation audible.
			if t.Type == livekit.TrackType_AUDIO && !t.Muted &&
				(!all || t.Source != livekit.TrackSource_SCREEN_SHARE_AUDIO) {
				_, err := api.MutePublishedTrack.Call(c.Ctx, s.opts.Rooms.Call, &livekit.MuteRoomTrackRequest{
					Room: p.Room, Identity: p.Identity, TrackSid: t.Sid, Muted: true,
				})
				if all {
					err = webapi.UnlessGone(err)
				}
				failed = cmp.Or(failed, err)
			}
		}
		return failed
	})
}

// decide stores a decision and applies it to the meeting's rooms.
func (s *Service) decide(c *webapi.Call, subject string, d *meetpb.Decision) error {
	if err := s.api.Decisions.Keep(c.Ctx, c.Controls, subject, d); err != nil {
		return err
	}
	return s.apply(c)
}

func (s *Service) apply(c *webapi.Call) error {
	seated, err := s.opts.Rooms.Seated(c.Ctx, s.api.RoomsFor(c)...)
	return cmp.Or(err, s.enforce(c.Ctx, c.Meeting, seated))
}

// Restrict stores a decision from which those who are present are exempt.
func (s *Service) Restrict(c *webapi.Call, subject string, on bool) error {
	seated, err := s.opts.Rooms.Seated(c.Ctx, s.api.RoomsFor(c)...)
	if err != nil {
		return err
	}
	spared := present(seated, s.api.Decisions.Sessions(c.Controls), s.api.Now())
	return s.api.Decisions.Keep(c.Ctx, c.Controls, subject, &meetpb.Decision{On: on, Present: spared})
}

func (s *Service) lock(c *webapi.Call) (any, error) {
	_, on, err := c.Toggle()
	switch {
	case err != nil:
	case !on:
		return nil, s.api.Decisions.Keep(c.Ctx, c.Controls, decisions.AboutLock, new(meetpb.Decision))
	case c.Controls.InForce(c.Controls.Lock): // a retry must not shut out those who are reconnecting
		err = s.api.Decisions.Repeat(c.Ctx, c.Meeting, decisions.AboutLock, c.Controls.Lock)
	default:
		err = s.Restrict(c, decisions.AboutLock, true)
	}
	if err != nil {
		return nil, err
	}
	return nil, s.opts.PauseStreams(c)
}

// decideAbout is like decide, for a guest or user who has joined with a browser.
func (s *Service) decideAbout(c *webapi.Call, subject, identity string, on bool) error {
	a := credentials.ParseAttendee(identity)
	if kind := s.api.Decisions.Standing(c.Meeting, a).Kind(); kind != rights.Guest && kind != rights.User {
		return webapi.Invalid("this applies only to guests and signed-in users")
	}
	return s.decide(c, subject+string(a), &meetpb.Decision{On: on})
}

func (s *Service) allowScreen(c *webapi.Call) (any, error) {
	identity, on, err := c.Toggle()
	switch {
	case err != nil:
		return nil, err
	case identity == "":
		return nil, s.preset(c, map[string]bool{decisions.AboutScreens: on})
	}
	return nil, s.decideAbout(c, decisions.AboutScreen, identity, on)
}

func (s *Service) nameCohost(c *webapi.Call) (any, error) {
	identity, on, err := c.Toggle()
	if err != nil {
		return nil, err
	}
	return nil, s.decideAbout(c, decisions.AboutCohost, identity, on)
}

func (s *Service) nameInterpreter(c *webapi.Call) (any, error) {
	identity, on, err := c.Toggle()
	if err != nil {
		return nil, err
	}
	a := credentials.ParseAttendee(identity)
	if a == "" || a.Kind() == rights.Phone {
		return nil, webapi.Invalid("this applies only to participants who have joined with a browser")
	}
	return nil, s.decide(c, decisions.AboutInterpreter+string(a), &meetpb.Decision{On: on})
}

// end starts a new round, in which no earlier token, admission or co-host counts.
func (s *Service) end(c *webapi.Call) (any, error) {
	if err := s.api.Limits.Write(c); err != nil {
		return nil, err
	}
	_, err := s.api.Directory.Update(c.Ctx, c.Meeting, func(m *meetpb.Meeting) {
		m.Round, m.EndedS = m.Round+1, s.api.Now().Unix()
	})
	if err == nil {
		s.opts.Close(c.Ctx, c.Meeting.Id)
	}
	return nil, err
}
