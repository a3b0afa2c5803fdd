package schedule

import (
	"slices"
	"time"
)

// FirstServiceSeed is the first seed in which users enter through the meeting service's waiting room, and Host acts in place
// of the backend.
const FirstServiceSeed = 40_001

// Host is the user who has the host link.
const Host = "ann"

// Actions of Host, besides HostMute and Remove.
const (
	Lock           Op = "lock"
	Record         Op = "record"
	StopRecording  Op = "stop-recording"
	Transcribe     Op = "transcribe"
	StopTranscript Op = "stop-transcript"
	Webinar        Op = "webinar"
	StopWebinar    Op = "stop-webinar"
	Share          Op = "share" // a link to a file
	Unshare        Op = "unshare"
	KeepMessage    Op = "keep-message" // in the chat history
)

// UsesService reports whether the meeting service is on.
func (s Schedule) UsesService() bool { return s.Seed >= FirstServiceSeed && s.Seed < FirstDegradedSeed }

var (
	hostActions  = []Op{HostMute, HostMute, HostMute, Remove, Lock, Record, Record, StopRecording, Transcribe, StopTranscript}
	serverFaults = []Op{Kill, PowerOff, Stop, Stop, Freeze} // of a single server
)

// service lets the host start to capture the meeting, and returns when the incidents can start. On three nodes, the meeting
// sometimes opens without a quorum.
func (g *generator) service(at time.Duration) time.Duration {
	const admission = 1500 * time.Millisecond
	for i, s := range g.Steps {
		if s.Op == Publish {
			g.Steps[i].At += admission
		}
	}
	at += admission
	if g.calls = hostActions; g.Nodes == 1 {
		g.faults = serverFaults
	} else if g.oneIn(6) {
		const detection = 4 * time.Second
		for i := range g.Steps {
			g.Steps[i].At += detection
		}
		g.add(Step{Op: LoseQuorum, Target: g.node(), For: g.between(15_000, 25_000)})
		at += 2 * detection
	}
	if g.HoldsCouncil() {
		g.calls = councilActions
		return at + 2*time.Second
	}
	for _, op := range []Op{Record, Transcribe} {
		if !g.oneIn(3) {
			g.add(Step{At: at + g.between(-1000, 1000), Op: op})
		}
	}
	return at + g.between(1000, 7000) // some recordings have stored a chunk by then
}

// hosting spreads the host's other actions over the incidents.
func (g *generator) hosting(from, until time.Duration) {
	after := func(at time.Duration) time.Duration { return at + g.between(0, int((until-at).Milliseconds())+2000) }
	for range 3 {
		g.add(Step{At: after(from), Op: KeepMessage})
	}
	for _, toggle := range []struct {
		on, off Op
		oneIn   int
	}{{Share, Unshare, 1}, {Webinar, StopWebinar, 4}} { // a webinar leaves few tracks to check
		if !g.oneIn(toggle.oneIn) {
			continue
		}
		at := after(from)
		if g.add(Step{At: at, Op: toggle.on}); g.oneIn(2) {
			g.add(Step{At: after(at), Op: toggle.off})
		}
	}
}

// lockDuringFailover lets the host of every third meeting lock it while the participants are returning from its first
// incident. Before that incident, a guest sometimes leaves.
func (g *generator) lockDuringFailover(incident time.Duration) {
	if !g.oneIn(3) {
		return
	}
	at := incident
	for _, s := range g.Steps {
		if g.Nodes == 1 && s.At == incident && slices.Contains(serverFaults, s.Op) {
			at += s.For // a single server must be back
		}
	}
	for range 2 { // the first call can fail
		at += g.between(100, 1500)
		g.add(Step{At: at, Op: Lock})
	}
	if g.oneIn(3) {
		g.add(Step{At: incident - g.between(500, 1500), Op: Leave, Target: pick(g, g.users[1:]...)})
	}
}
