package decisions

import (
	"context"

	"maille/node/meet/rights"
	meetpb "maille/proto/meet"
)

// preset returns the field of a meeting that keeps a decision for its next uses, and the decision's value while that
// field is set.
func preset(m *meetpb.Meeting, subject string) (field *bool, on bool) {
	switch subject {
	case AboutWebinar:
		return &m.Webinar, true
	case AboutScreens:
		return &m.ScreensForbidden, false
	case AboutChat:
		return &m.ChatHistory, true
	case AboutPrivateChat:
		return &m.PrivateChatOff, false
	case aboutChatClosed:
		return &m.ChatClosed, true
	case aboutChatOff:
		return &m.ChatOff, true
	}
	panic("decisions: " + subject + " has no preset")
}

// SetPresets stores decisions, given by subject, in a meeting.
func SetPresets(m *meetpb.Meeting, decided map[string]bool) {
	for subject, value := range decided {
		field, on := preset(m, subject)
		*field = value == on
	}
}

// AddChatMode adds the decisions that make up a mode. It returns false if there is no such mode.
func AddChatMode(decided map[string]bool, mode rights.ChatMode) bool {
	decided[aboutChatClosed], decided[aboutChatOff] = mode != rights.ChatForEveryone, mode == rights.ChatOff
	return mode == rights.ChatForEveryone || mode == rights.ChatForHosts || mode == rights.ChatOff
}

// orPreset returns a decision that has not lapsed. Otherwise a preset counts as decided when the room last closed.
func (ds *Store) orPreset(m *meetpb.Meeting, subject string, finishedMs int64) *meetpb.Decision {
	d := ds.get(m, subject)
	if field, on := preset(m, subject); *field && d.GetMadeMs() <= finishedMs {
		return &meetpb.Decision{On: on, MadeMs: finishedMs + 1}
	}
	return d
}

// KeepAll is like Keep for several subjects.
func (ds *Store) KeepAll(ctx context.Context, c rights.Controls, decided map[string]bool) error {
	for subject, on := range decided {
		if err := ds.Keep(ctx, c, subject, &meetpb.Decision{On: on}); err != nil {
			return err
		}
	}
	return nil
}

// Changes returns the decisions that differ from those in force. Repeating the others would, for example, take the
// floor from a webinar's speakers.
func (ds *Store) Changes(c rights.Controls, decided map[string]bool) map[string]bool {
	out := make(map[string]bool)
	for subject, on := range decided {
		_, set := preset(c.Meeting, subject)
		current := !set
		if d := ds.orPreset(c.Meeting, subject, c.FinishedMs); d.GetMadeMs() > c.FinishedMs {
			current = d.On
		}
		if on != current {
			out[subject] = on
		}
	}
	return out
}
