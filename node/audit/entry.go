package audit

import (
	"encoding/json"
	"net/netip"
	"strings"
	"time"

	"maille/node/auth"
)

// Event types.
const (
	Join          = "join"
	Leave         = "leave"
	GrantsChanged = "grants_changed"
	APICall       = "api_call"
	RoomStarted   = "room_started"
	RoomFinished  = "room_finished"
	// The API calls that start and stop a recording are logged separately from these events.
	RecordingStarted = "recording_started"
	RecordingEnded   = "recording_ended"
	// A stream of an ingress has started to publish, or has ended.
	IngressStarted = "ingress_started"
	IngressEnded   = "ingress_ended"
	// AdminCall is an operator's action, such as a key change or a drain.
	AdminCall = "admin_call"

	JoinRefused      = "join_refused"
	APICallRefused   = "api_call_refused"
	AdminCallRefused = "admin_call_refused"
)

// Entry is one line of the log.
type Entry struct {
	Time  time.Time `json:"time"` // set by Write
	Event string    `json:"event"`
	Room  string    `json:"room,omitempty"`
	// RoomSid distinguishes rooms with the same name. ParticipantSid distinguishes sessions with the same identity.
	RoomSid        string `json:"room_sid,omitempty"`
	Participant    string `json:"participant,omitempty"` // participant identity
	ParticipantSid string `json:"participant_sid,omitempty"`
	// Kind is "sip" for a phone participant, "ingress" for an ingress, and "forwarded" for a participant that is
	// forwarded from another room.
	Kind string `json:"kind,omitempty"`
	// Trunk is the ID of a phone call's SIP trunk, and Call is its sip.callID attribute.
	Trunk string `json:"trunk,omitempty"`
	Call  string `json:"call,omitempty"`
	// Address is the client's IP address. Write masks it.
	Address string `json:"address,omitempty"`
	// Reason is the LiveKit DisconnectReason with which a participant left, or the reason for a refusal.
	Reason string `json:"reason,omitempty"`
	// Grants holds the participant's new permissions, in the format used in tokens.
	Grants *auth.Grants `json:"grants,omitempty"`
	// Key is the API key that signed the token of the participant or API call. Caller is the identity in the API call's
	// token.
	Key    string `json:"api_key,omitempty"`
	Caller string `json:"caller,omitempty"`
	User   string `json:"user,omitempty"` // the caller's ID in the meeting service
	Method string `json:"method,omitempty"`
	// Target is the API key, node or setting that an operator acted on.
	Target string `json:"target,omitempty"`
	// Result is "ok" or an error code for a call, the HTTP status for a refused join, and LiveKit's status of a
	// recording or an ingress.
	Result    string `json:"result,omitempty"`
	Recording string `json:"recording,omitempty"` // egress ID
	Ingress   string `json:"ingress,omitempty"`   // ingress ID

	// Omitted counts the refusals of this event type that got no line of their own since the last such count.
	Omitted uint64 `json:"omitted,omitempty"`
	// Lost counts the entries before this one that could not be written.
	Lost uint64 `json:"lost,omitempty"`
	// Cut is the hash of a truncated line before this one, left behind by a power loss or a full disk.
	Cut string `json:"cut,omitempty"`
	// Previous is the hex-encoded SHA-256 hash of the previous complete line, including its newline. It is empty in the
	// first line.
	Previous string `json:"previous"`
}

const (
	// maxField limits the length of client-supplied strings, in bytes. Valid room and participant names are shorter,
	// but a rejected API call can contain a longer one.
	maxField = 512
	// maxText limits their total length in JSON, in bytes, so that a line fits into one syslog message.
	maxText = 6000
	// maxEscape is the length of the longest JSON encoding of one byte, such as \u003c.
	maxEscape = 6
)

func (e *Entry) sanitize(fullAddress bool) {
	fields := []*string{
		&e.Room, &e.Participant, &e.Caller, &e.Trunk, &e.Call, &e.Reason, &e.Key, &e.Method, &e.Target, &e.Recording,
		&e.Ingress,
	}
	truncate(fields, maxField)
	text, _ := json.Marshal(fields) // strings cannot fail
	if len(text) > maxText {
		truncate(fields, maxText/maxEscape/len(fields))
	}
	e.Address = mask(e.Address, fullAddress)
}

func truncate(fields []*string, size int) {
	for _, s := range fields {
		if len(*s) > size {
			*s = strings.ToValidUTF8((*s)[:size], "") + "..."
		}
	}
}

// Prefix lengths of masked addresses, in bits. A /24 covers one provider's customers in one location, and a /48 is the
// usual allocation for one site (RFC 6177).
const (
	maskIPv4 = 24
	maskIPv6 = 48
)

func mask(address string, full bool) string {
	ip, err := netip.ParseAddr(address)
	if err != nil {
		return ""
	}
	ip = ip.Unmap().WithZone("")
	if full {
		return ip.String()
	}
	bits := maskIPv6
	if ip.Is4() {
		bits = maskIPv4
	}
	return netip.PrefixFrom(ip, bits).Masked().String()
}
