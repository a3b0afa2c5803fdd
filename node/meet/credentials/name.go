package credentials

import (
	"strings"

	"maille/node/meet/names"
	"maille/node/meet/rights"
	"maille/node/web"
	"maille/proto/livekit"
)

// A participant's name is all that recordings, transcripts and other clients show, so it says if nobody has verified
// it. livekit.NameAttribute has the name without that remark.

// DisplayName returns the holder's name in the room.
func (p Pass) DisplayName() string {
	if p.Attendee.Kind() != rights.Guest {
		return p.Name
	}
	return web.LanguageOf(p.Language).Text("guestName", "{name}", p.Name)
}

// HideAddress returns a participant's name without the email address that v1.4.0 and earlier can have given a signed-in
// user, and removes it from the attributes too.
func HideAddress(name string, attributes map[string]string) string {
	if attributes[livekit.AffiliationAttribute] == "" {
		return name
	}
	if plain, ok := attributes[livekit.NameAttribute]; ok {
		attributes[livekit.NameAttribute] = names.WithoutAddress(plain)
	}
	return names.WithoutAddress(name)
}

// CallerName returns the name in the room of a phone caller whom a host names, such as "Ann (Phone 3602)".
func CallerName(p *livekit.ParticipantInfo, name string) string {
	phone := p.Name
	if rest, named := strings.CutPrefix(p.Name, p.Attributes[livekit.NameAttribute]+" ("); named {
		phone = strings.TrimSuffix(rest, ")")
	}
	return name + " (" + phone + ")"
}

// NameCaller applies CallerName, unless the name is empty.
func NameCaller(p *livekit.ParticipantInfo, name string) {
	if name != "" {
		p.Name = CallerName(p, name)
		p.Attributes[livekit.NameAttribute] = name
	}
}
