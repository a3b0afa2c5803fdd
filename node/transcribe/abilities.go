package transcribe

// Abilities says what this node's speech server can do, so that a page offers nothing else.
type Abilities struct {
	// Languages lists the ISO 639 codes that it transcribes. It is empty if they are unknown.
	Languages []string `json:"languages,omitempty"`
	// RoomMicrophones means that it separates the speakers of a microphone that is marked as a room's.
	RoomMicrophones bool `json:"room_microphones,omitempty"`
}

// Abilities returns the zero value for a server that the operator has configured.
func (s *Service) Abilities() Abilities { return s.abilities }
