package statemachine

import "time"

// Kind identifies an event.
type Kind string

// The kinds of events.
const (
	Proceed        Kind = "proceed"         // the current phase waits for nothing
	MediaStarted   Kind = "media started"   // the recorder has started this job's file
	AnnounceDue    Kind = "announce due"    // the backend has had time to process the start response
	OutputsChanged Kind = "outputs changed" // the status of a live output has changed
	RecordChanged  Kind = "record changed"  // a node has written the recording's record
	Tick           Kind = "tick"
	Stop           Kind = "stop"
	BuildEnded     Kind = "build ended"
	Superseded     Kind = "superseded"
)

// Event is something that happens to a job, with the facts that the transition depends on.
type Event struct {
	Kind Kind
	At   time.Time
	// Reason is set for Stop.
	Reason Reason
	// EmptySince is when the last recorded participant left, or zero. Tick and Stop use it.
	EmptySince time.Time

	// The remaining fields are set for Proceed.
	Panicked     bool // any of the job's goroutines has panicked
	ShuttingDown bool
	HasSuccessor bool // the node is shutting down, and a peer may process the recording's media
	Resumable    bool // without a successor, the recording should wait for the node's restart
	MayRetry     bool // if the file could not be stored, another job may try
	Result       Result
}

// Action is a side effect that a transition asks for.
type Action string

// The actions. A job's last action is Close, HandOver, Suspend or Yield, each of which closes its chunk storage.
const (
	Publish       Action = "publish"        // write the record if it has changed
	ReportStarted Action = "report started" // send egress_started
	Activate      Action = "activate"       // publish EGRESS_ACTIVE and State.Origin
	ReportActive  Action = "report active"  // publish, and send egress_updated
	LeaveRoom     Action = "leave room"
	ReportEnding  Action = "report ending" // publish EGRESS_ENDING, and send egress_updated
	StopRecorder  Action = "stop recorder" // store the last chunk
	StartBuild    Action = "start build"   // build the file and end the live outputs, in the background
	CollectBuild  Action = "collect build" // add the file to the recording's results
	CloseBuild    Action = "close build"   // cancel the build if it is running, and wait for it
	WriteManifest Action = "write manifest"
	ReportEnded   Action = "report ended" // publish State.Outcome, and send egress_ended
	KeepChunks    Action = "keep chunks"
	DeleteChunks  Action = "delete chunks"
	Release       Action = "release"   // publish that the recording has no owner
	Retry         Action = "retry"     // like Release, after counting the failed build
	HandOver      Action = "hand over" // release the recording, and build a file of any chunks that no peer can read
	Suspend       Action = "suspend"   // stop the recorder and release the recording, but keep its chunks
	Yield         Action = "yield"     // like HandOver, for a recording that already has a new owner
	Close         Action = "close"
)
