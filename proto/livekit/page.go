package livekit

// Extensions for the built-in page, from its version 1.1. The page requests one by subscribing to it like a track, so that
// a SyncState repeats the request. A node lists those that it offers in ServerInfo.debug_info.
const (
	// SharedAudio leaves the choice of audio tracks to the node, which switches speakers onto a few fixed streams.
	SharedAudio = "TR_shared_audio"
	// FullRoster is offered to a page that was sent only a part of a crowd.
	FullRoster = "TR_full_roster"
)
