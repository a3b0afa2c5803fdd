package rights

import "strings"

// Exclusion is something that an end-to-end encrypted meeting cannot have, as errors name it.
type Exclusion string

const (
	Recording   Exclusion = "recording and live streams"
	Subtitles   Exclusion = "subtitles, transcripts and minutes"
	Webinars    Exclusion = "webinars"
	ChatHistory Exclusion = "the server's chat history"
	// Renaming would contradict the names in the signed list of keys.
	Renaming Exclusion = "changing a name during the call"
	// Clients includes phones.
	Clients Exclusion = "clients other than the current meeting page"
)

var exclusions = map[string]Exclusion{
	"POST ~/recording/start": Recording,
	"POST ~/stream/start":    Recording,
	"POST ~/subtitles":       Subtitles,
	"POST ~/transcription":   Subtitles,
	"POST ~/room-microphone": Subtitles,
	"POST ~/webinar":         Webinars,
	"POST ~/floor":           Webinars,
	"POST ~/chat/history":    ChatHistory,
	"POST ~/name":            Renaming,
}

// ExclusionOf returns why an encrypted meeting refuses a pattern of http.ServeMux, or "" if it does not.
func ExclusionOf(pattern string) Exclusion {
	return exclusions[strings.Replace(pattern, MeetingPath, "~", 1)]
}
