package subtitles

// Abilities says what this node's speech server can do, so that a page offers nothing else.
type Abilities struct {
	// Languages lists the ISO 639 codes that it transcribes. It is empty if they are unknown.
	Languages []string `json:"languages,omitempty"`
	// RoomMicrophones means that it separates the speakers of a microphone that is marked as a room's.
	RoomMicrophones bool `json:"room_microphones,omitempty"`
}

// Enabled reports whether the node has started with a speech server or the speech engine. s may be nil.
func (s *Service) Enabled() bool { return s != nil && s.cfg.Enabled() }

// Abilities returns the zero value for a server that the operator has configured.
func (s *Service) Abilities() Abilities { return s.abilities }
