package subtitles

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"maille/node/config"
	"maille/proto/livekit"
)

// Options says how a room is transcribed. The zero value means subtitles in the default language.
type Options struct {
	Language   string `json:"language,omitempty"`
	Transcript bool   `json:"transcript"`
	// Minutes implies Transcript.
	Minutes bool `json:"minutes"`
}

// metadata is the metadata of a dispatch.
type metadata struct {
	Options
	// OwnNotice means that the application shows the notices, so a transcript need not appear as a recording.
	OwnNotice bool `json:"own_notice,omitempty"`
}

// maxMetadataSize is ten times the size of all options, in bytes.
const maxMetadataSize = 1024

// parseMetadata refuses unknown fields, because a misspelled option would silently store nothing. With an error, it
// returns the zero value.
func parseMetadata(text string) (m metadata, err error) {
	switch {
	case text == "":
		return m, nil
	case len(text) > maxMetadataSize:
		return m, fmt.Errorf("it is longer than %d bytes", maxMetadataSize)
	case !json.Valid([]byte(text)):
		return m, errors.New("it is not JSON")
	}
	d := json.NewDecoder(strings.NewReader(text))
	d.DisallowUnknownFields()
	if err := d.Decode(&m); err != nil {
		return metadata{}, err
	}
	if m.Language != "" && !config.ValidLanguage(m.Language) {
		return metadata{}, fmt.Errorf("%q is not a language code", m.Language)
	}
	m.Transcript = m.Transcript || m.Minutes
	return m, nil
}

func (m metadata) String() string {
	b, _ := json.Marshal(m) // strings and booleans always encode
	return string(b)
}

// request is what the dispatches of a room add up to.
type request struct {
	Options
	showRecording bool
	// owner is the oldest dispatch that asks for a transcript, or nil. The transcript ends with it.
	owner *livekit.AgentDispatch
	// invalid is an error in a dispatch from the room's settings, which cannot be refused. It only gets subtitles.
	invalid error
}

// combine takes the dispatches oldest first.
func combine(dispatches []*livekit.AgentDispatch) (r request) {
	for _, d := range dispatches {
		m, err := parseMetadata(d.Metadata)
		r.invalid = cmp.Or(r.invalid, err)
		r.Language = cmp.Or(m.Language, r.Language)
		r.Minutes = r.Minutes || m.Minutes
		if m.Transcript {
			r.Transcript, r.owner = true, cmp.Or(r.owner, d)
			r.showRecording = r.showRecording || !m.OwnNotice
		}
	}
	return r
}

// transcriptID is the same on all nodes. It is empty if nothing is stored.
func (r request) transcriptID() string {
	if r.owner == nil {
		return ""
	}
	return "TX_" + strings.TrimPrefix(r.owner.Id, "AD_")
}
