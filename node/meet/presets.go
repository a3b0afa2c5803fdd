package meet

import (
	"maille/node/meet/decisions"
	"maille/node/meet/rights"
	"maille/node/meet/webapi"
	meetpb "maille/proto/meet"
)

// Presets are the controls with which each meeting on a link starts. A host can set them in advance, and a change
// during a meeting is kept too.

// presetsView is part of the views of a meeting, and of the requests that change it.
type presetsView struct {
	Webinar     *bool   `json:"webinar"`
	ScreenShare *bool   `json:"screen_share"`
	ChatHistory *bool   `json:"chat_history"`
	Chat        *string `json:"chat"`
	PrivateChat *bool   `json:"private_chat"`
}

var presetFields = []string{"webinar", "screen_share", "chat_history", "chat", "private_chat"}

func presetsOf(c rights.Controls) presetsView {
	return presetsView{
		new(c.InForce(c.Webinar)), new(c.MayShare(rights.Standing{})), new(c.InForce(c.Chat)),
		new(string(c.ChatMode())), new(c.AllowsPrivateChat()),
	}
}

// requestedPresets returns the decisions that a request's optional fields make, by subject.
func requestedPresets(c *webapi.Call) (map[string]bool, error) {
	var q presetsView
	if err := c.Decode(&q); err != nil {
		return nil, err
	}
	out := make(map[string]bool)
	for subject, on := range map[string]*bool{
		decisions.AboutWebinar: q.Webinar, decisions.AboutScreens: q.ScreenShare, decisions.AboutChat: q.ChatHistory,
		decisions.AboutPrivateChat: q.PrivateChat,
	} {
		if on != nil {
			out[subject] = *on
		}
	}
	if q.Chat != nil && !decisions.AddChatMode(out, rights.ChatMode(*q.Chat)) {
		return nil, webapi.Invalid("chat must be everyone, hosts or off")
	}
	return out, nil
}

// withPresets adds the presets of a request to the change of a meeting that is being created.
func withPresets(c *webapi.Call, m *meetpb.Meeting) error {
	presets, err := requestedPresets(c)
	decisions.SetPresets(m, presets)
	return err
}
