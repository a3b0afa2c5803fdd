package meet

import (
	"cmp"
	"maps"
	"net/http"

	"google.golang.org/protobuf/proto"

	"maille/node/meet/decisions"
	"maille/node/meet/directory"
	"maille/node/meet/webapi"
	meetpb "maille/proto/meet"
)

// This file changes a meeting's settings, for its hosts and for applications.

var errSettingsChanged = webapi.Fail(http.StatusConflict, "settings_changed",
	"a setting no longer has the value in seen, so nothing was changed; read the meeting again")

// change edits a meeting, or says why it cannot. It may be called more than once, and must have no other effect.
type change func(*meetpb.Meeting) error

// seenSettings has the values that the sender of a request expects to replace. It makes no claim about a nil field, but
// Exceptions must have each one that the request changes or drops.
type seenSettings struct {
	Title, Access *string
	Attendance    *bool
	Schedule      *scheduleView
	Exceptions    map[string]exceptionView
	presetsView
}

// overwrites reports whether a value changes, and was not the one seen. So the retry of a request is no conflict.
func overwrites[T comparable](seen *T, before, after T) bool {
	return seen != nil && *seen != before && after != before
}

func (seen *seenSettings) conflictsWith(before, after *meetpb.Meeting) bool {
	had, has := exceptionsOf(before), exceptionsOf(after)
	for _, exceptions := range []map[string]exceptionView{had, has} {
		for date := range exceptions {
			if overwrites(new(seen.Exceptions[date]), had[date], has[date]) {
				return true
			}
		}
	}
	otherSeries := seen.Schedule != nil && *seen.Schedule != scheduleOf(before)
	return otherSeries && !maps.Equal(had, has) ||
		overwrites(seen.Schedule, scheduleOf(before), scheduleOf(after)) ||
		overwrites(seen.Title, before.Title, after.Title) ||
		overwrites(seen.Access, directory.AccessName(before.Access), directory.AccessName(after.Access)) ||
		overwrites(seen.Attendance, before.Attendance, after.Attendance)
}

// conflictsWithPresets needs the values in force, which a host can change during a call.
func (seen *seenSettings) conflictsWithPresets(inForce, requested presetsView) bool {
	return overwritesPreset(seen.Webinar, inForce.Webinar, requested.Webinar) ||
		overwritesPreset(seen.ScreenShare, inForce.ScreenShare, requested.ScreenShare) ||
		overwritesPreset(seen.ChatHistory, inForce.ChatHistory, requested.ChatHistory) ||
		overwritesPreset(seen.Chat, inForce.Chat, requested.Chat) ||
		overwritesPreset(seen.PrivateChat, inForce.PrivateChat, requested.PrivateChat)
}

func overwritesPreset[T comparable](seen, inForce, requested *T) bool {
	return requested != nil && overwrites(seen, *inForce, *requested)
}

// unlessChanged makes a change fail if it would replace another value than the request has seen.
func (s *Service) unlessChanged(c *webapi.Call, apply change) (change, error) {
	var q struct {
		presetsView
		Seen *seenSettings
	}
	if err := c.Decode(&q); err != nil || q.Seen == nil {
		return apply, err
	}
	return func(m *meetpb.Meeting) error {
		before := proto.CloneOf(m)
		if err := apply(m); err != nil {
			return err
		}
		inForce := presetsOf(s.api.Decisions.Controls(before))
		if q.Seen.conflictsWith(before, m) || q.Seen.conflictsWithPresets(inForce, q.presetsView) {
			return errSettingsChanged
		}
		return nil
	}, nil
}

// update applies the fields that a request contains, and one more change: all of them, or none.
func (s *Service) update(c *webapi.Call, more change) (_ *meetpb.Meeting, err error) {
	var q struct {
		Title, Access *string
		Encrypted     *bool
	}
	if err := cmp.Or(c.Decode(&q), s.api.Limits.Write(c)); err != nil {
		return nil, err
	}
	encrypted := directory.Encrypted(c.Meeting.Id)
	if q.Encrypted != nil && *q.Encrypted != encrypted {
		return nil, webapi.Invalid("encrypted is part of the meeting's link and cannot change; create another meeting")
	}
	title, access := "", c.Meeting.Access
	if q.Title != nil {
		if title, err = webapi.CleanText("title", *q.Title, webapi.TitleLimit); err != nil {
			return nil, err
		}
	}
	if q.Access != nil {
		if access, err = s.parseAccess(*q.Access); err != nil {
			return nil, err
		}
	}
	presets, err := requestedPresets(c)
	if err == nil && encrypted {
		err = checkEncryptable(presets[decisions.AboutWebinar], presets[decisions.AboutChat])
	}
	if err != nil {
		return nil, err
	}
	apply, err := s.unlessChanged(c, func(m *meetpb.Meeting) error {
		if q.Title != nil {
			m.Title = title
		}
		if q.Access != nil {
			m.Access = access
		}
		decisions.SetPresets(m, presets)
		return more(m)
	})
	if err != nil {
		return nil, err
	}
	return s.commitSettings(c, apply, access, s.api.Decisions.Changes(c.Controls, presets))
}

// commitSettings stores a change, and makes a running meeting follow. Decisions are not part of the transaction, so none
// that restricts or opens the meeting precedes the commit, which may be refused.
func (s *Service) commitSettings(
	c *webapi.Call, apply change, access meetpb.Access, decided map[string]bool,
) (*meetpb.Meeting, error) {
	newAccess, screening := access != c.Meeting.Access, c.Controls.InForce(c.Controls.Screening)
	if newAccess {
		c.Setting = directory.AccessName(access)
		if err := apply(proto.CloneOf(c.Meeting)); err != nil {
			return nil, err
		}
		// This notes who is present, so that the new rule disconnects nobody.
		if err := s.controls.Restrict(c, decisions.AboutScreening, screening); err != nil {
			return nil, err
		}
	}
	m, err := s.api.Directory.TryUpdate(c.Ctx, c.Meeting, apply)
	if err == nil && newAccess && screening {
		err = s.controls.Restrict(c, decisions.AboutScreening, false)
	}
	if err != nil {
		return nil, err
	}
	return m, s.api.Decisions.KeepAll(c.Ctx, c.Controls, decided)
}
