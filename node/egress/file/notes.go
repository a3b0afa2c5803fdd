package file

// Note is a timed update to a recording's metadata, stored as JSON in a track with the codec Notes. Only the fields that
// are set change. The compositor uses notes to lay out the tracks.
type Note struct {
	Layout       *string        `json:"layout,omitempty"`
	Participants *[]Participant `json:"people,omitempty"`
	// Speaker is the identity of the loudest participant, or "" if no one is speaking.
	Speaker *string `json:"speaker,omitempty"`
	// Takeover is set in the first note of a node that continues the recording. That node knows neither the participants
	// nor the speakers of earlier notes.
	Takeover bool `json:"takeover,omitempty"`
}

// Participant describes a participant's tile in the layout. Camera and Screen are the SIDs of the published tracks, or
// "".
type Participant struct {
	Identity string `json:"identity"`
	Name     string `json:"name"`
	Camera   string `json:"camera,omitempty"`
	Screen   string `json:"screen,omitempty"`
	// Muted is set if the participant publishes no microphone, or has muted it.
	Muted bool `json:"muted,omitempty"`
	// Interpreter is set for a sign-language interpreter, whose camera is in every layout.
	Interpreter bool `json:"interpreter,omitempty"`
}
