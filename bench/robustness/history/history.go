// Package history records what clients, API callers and the webhook receiver saw during a run, and checks it against the
// guarantees of docs/guarantees.md. It does no I/O and does not read the clock.
package history

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// Time is in milliseconds since the start of the run.
type Time int64

// Second is one second of a run.
const Second Time = 1000

// Duration returns the time since the start of the run.
func (t Time) Duration() time.Duration { return time.Duration(t) * time.Millisecond }

// Kind says what an Event records, and which of its fields are set.
type Kind string

// Events of a page, which is one livekit-client Room with one token from the backend. They all have Page and Identity,
// and the Room, RoomSid, Sid and Node of the page's current session.
const (
	Opened      Kind = "opened"      // the page starts to connect
	Joined      Kind = "joined"      // a JoinResponse, requested at Since
	Resumed     Kind = "resumed"     // a ReconnectResponse (Seq is its last_message_seq), or an entry node's handover
	Interrupted Kind = "interrupted" // the page will reconnect, for Reason
	Aborted     Kind = "aborted"     // the SDK could not create the ICE restart offer of a resume, and will rejoin
	Ended       Kind = "ended"       // the page gives up its session
	Closed      Kind = "closed"      // the page is disconnected for good; Reason is a DisconnectReason, ByUser or an error
	Published   Kind = "published"   // Track
	Unmuted     Kind = "unmuted"     // the user unmutes or replaces the microphone
	Sent        Kind = "sent"        // the application sends message ID, which gets sequence number Seq
	Transmitted Kind = "transmitted" // the SDK writes message ID to its data channel with Node
	Received    Kind = "received"    // the application receives message ID
	Sampled     Kind = "sampled"     // like a View, but during some faults, and without the other Participants
)

// Events outside the pages.
const (
	// Fault lasts from At to Until. Name is one of the effects below. It affects Node and Peer, or Identity.
	Fault Kind = "fault"
	// Degraded is a fault of Node, or of its path to Peer, from At to Until. It may cause a silence shorter than Bound,
	// and the status must show a problem of the kind Key. If Node is empty, nothing is wrong.
	Degraded Kind = "degraded"
	// Diagnosed has the Problems in the status of Node.
	Diagnosed Kind = "diagnosed"
	// Call is a call of the API method Name on Node, from Since to At. It is acknowledged if Error is empty. It sets Key to
	// Value, or acts on Track, and Sid is the session that it is meant for. ID is the message or rule that it creates.
	Call Kind = "call"
	// Webhook is the arrival of the event Name with an ID.
	Webhook Kind = "webhook"
	// Stopped is a completed clean stop, with the number of Voters afterwards.
	Stopped Kind = "stopped"
	// Stranded is the user Name giving up in the waiting room, although the host kept admitting them.
	Stranded Kind = "stranded"
	// Panicked is a panic that Node recovered from, or an Error that ended it.
	Panicked Kind = "panicked"
)

// Observations at the end of the run, after all faults have healed.
const (
	// View is what a page that is still open shows: Participants including itself, the identities that it Hears and Sees,
	// and the room's metadata in Value. Error is set if it is not fully connected.
	View Kind = "view"
	// Listing is the server API's answer on Node about Room: RoomSid, Participants, and the metadata in Value.
	Listing Kind = "listing"
	// Cluster has the number of running Nodes and of the Voters among them, or an Error if there is no quorum.
	Cluster Kind = "cluster"
	// Stored has the Entries on Node: "rule/ID" with its PIN, and "key/ID" with its state.
	Stored Kind = "stored"
	// Recorded is the session history as queried on Node. Its Entries hold an identity for each "SID@NODE".
	Recorded Kind = "recorded"
	// Service is what the meeting service says on Node. Its Entries hold each Toggle and "message/ID", the state of each "file/ID",
	// and the answer to each "user/IDENTITY" who asks to join. Reason is the answer to a stranger, ID the recording that the host is
	// told was interrupted, and Unlisted the number of files on disk minus the number that the host can download.
	Service Kind = "service"
	// Registration has the nodes that are the SIP line's Contacts at its registrar, and the Claimants that say so.
	Registration Kind = "registration"
	// Restored has the Entries of a new cluster that was started from a snapshot.
	Restored Kind = "restored"
)

// Effects of a Fault.
const (
	Down        = "down"        // the node loses its memory without warning
	Stopping    = "stopping"    // the node shuts down cleanly
	Unreachable = "unreachable" // the node is frozen, or cut off from Peer or from all nodes
	Offline     = "offline"     // the client has no network
	Harmless    = "harmless"    // drains, socket cuts and added nodes, which excuse nothing
	Overloaded  = "overloaded"  // the node is short of CPU
	Blocked     = "blocked"     // clients cannot reach the node's media
	Skewed      = "skewed"      // the node's clock is wrong
)

// ByUser is the Reason of a page that its user closed.
const ByUser = "user"

// Event is one line of a history.
type Event struct {
	At    Time `json:"at"`
	Kind  Kind `json:"kind"`
	Since Time `json:"since,omitempty"`
	Until Time `json:"until,omitempty"`
	Bound Time `json:"bound,omitempty"`

	Name     string `json:"name,omitempty"`
	Page     string `json:"page,omitempty"`
	Identity string `json:"identity,omitempty"`
	Sid      string `json:"sid,omitempty"`
	Room     string `json:"room,omitempty"`
	RoomSid  string `json:"roomSid,omitempty"`
	Node     string `json:"node,omitempty"`
	Peer     string `json:"peer,omitempty"`
	Track    string `json:"track,omitempty"`
	ID       string `json:"id,omitempty"`
	Seq      uint32 `json:"seq,omitempty"`
	Key      string `json:"key,omitempty"`
	Value    string `json:"value,omitempty"`
	Reason   string `json:"reason,omitempty"`
	Error    string `json:"error,omitempty"`

	Participants []Participant     `json:"participants,omitempty"`
	Problems     []Problem         `json:"problems,omitempty"`
	Hears        []string          `json:"hears,omitempty"`
	Sees         []string          `json:"sees,omitempty"`
	Contacts     []string          `json:"contacts,omitempty"`
	Claimants    []string          `json:"claimants,omitempty"`
	Entries      map[string]string `json:"entries,omitempty"`
	Recorded     bool              `json:"recorded,omitempty"` // a View shows the recording notice
	Unlisted     int               `json:"unlisted,omitempty"`
	Nodes        int               `json:"nodes,omitempty"`
	Voters       int               `json:"voters,omitempty"`
}

// String returns the event as one line of JSON.
func (e Event) String() string {
	b, _ := json.Marshal(e) // cannot fail for these field types
	return string(b)
}

// Participant is one entry of a roster.
type Participant struct {
	Identity string `json:"identity"`
	Sid      string `json:"sid"`
	// State holds what UpdateParticipant sets, by the Key of its Call.
	State map[string]string `json:"state,omitempty"`
	// Muted has an entry for each published audio track, by sid.
	Muted map[string]bool `json:"muted,omitempty"`
	// Cameras has the sids of the published video tracks.
	Cameras []string `json:"cameras,omitempty"`
}

// live reports whether the participant publishes audio that is not muted.
func (p Participant) live() bool {
	for _, muted := range p.Muted {
		if !muted {
			return true
		}
	}
	return false
}

// tracks returns the sorted sids of all published tracks.
func (p Participant) tracks() []string {
	sids := slices.AppendSeq(slices.Clone(p.Cameras), maps.Keys(p.Muted))
	slices.Sort(sids)
	return sids
}

// self returns a View's own participant.
func (e Event) self() Participant {
	for _, p := range e.Participants {
		if p.Identity == e.Identity {
			return p
		}
	}
	return Participant{}
}

// Counts says how much a run did and checked, by name.
type Counts map[string]int

func (c Counts) String() string {
	var lines []string
	for name, n := range c {
		lines = append(lines, fmt.Sprintf("%-56s %8d", name, n))
	}
	slices.SortFunc(lines, cmp.Compare)
	return strings.Join(lines, "\n")
}
