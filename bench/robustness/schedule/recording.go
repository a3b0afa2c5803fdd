package schedule

import (
	"slices"
	"time"
)

// FirstRecordingSeed is the first seed in which the backend records participants, and the checker opens the files.
const FirstRecordingSeed = 60_001

// OpensFiles reports whether the run is checked by what it leaves outside the cluster, such as files.
func (s Schedule) OpensFiles() bool { return s.Seed >= FirstRecordingSeed }

// Storage selects where recordings go throughout the run. Target is a kind of storage, and Arg says how a bucket treats
// conditional writes.
const Storage Op = "storage"

// Kinds of storage.
const (
	OwnDisk       = "own-disk"       // each node has its own record.dir
	SharedDisk    = "shared-disk"    // all nodes have the same record.dir
	RequestBucket = "request-bucket" // the request names a bucket
	DefaultBucket = "default-bucket" // record.s3
)

// What a bucket does with If-Match and If-None-Match in a write.
const (
	Honours = "honours"
	Ignores = "ignores"
	Refuses = "refuses" // with 501
)

// Calls of the Egress API. A recording of the user Target is requested from the node of the user Arg.
const (
	RecordParticipant Op = "record-participant"
	RecordTrack       Op = "record-track" // the camera
	RecordAudio       Op = "record-audio" // the microphone, as OGG
	StopEgress        Op = "stop-egress"  // all recordings
)

const (
	// SwitchCodec makes the user Target publish the camera again with another codec.
	SwitchCodec Op = "switch-codec"
	// BucketOutage cuts the node Target off from the bucket, for the step's duration.
	BucketOutage Op = "bucket-outage"
)

const (
	// Wiped is the Arg of a Kill or a PowerOff after which the node returns with empty disks.
	Wiped = "wiped"
	// ChatFile opens a meeting beside the recorded room, whose host sends a file in the chat.
	ChatFile Op = "chat-file"
	// NewCluster starts the run as soon as one node knows a leader.
	NewCluster Op = "new-cluster"
)

// Line gives the nodes a SIP line throughout the run. Target says which contacts its registrar keeps.
const Line Op = "line"

// Kinds of registrars.
const (
	NewestContact = "newest-contact"
	AllContacts   = "all-contacts"
)

// EmptyRoom takes place after all other steps: a user visits another room alone, and that user's node suffers the fault
// Target from the duration Arg after the departure. Arg may be as low as -1s.
const EmptyRoom Op = "empty-room"

// Targets of node faults.
const (
	// LineHolder is the node that has last registered the SIP line.
	LineHolder = "line-holder"
	// Recorder is the node that has last started the first recording or taken it over.
	Recorder = "recorder"
	// Successor is the next node that takes it over. The fault starts the duration Arg after the takeover.
	Successor = "successor"
	// Uploader is the next node that uploads a finished file. The fault starts before the bucket has stored the file.
	Uploader = "uploader"
)

// Setting returns the step with an Op that applies throughout the run.
func (s Schedule) Setting(op Op) Step {
	if i := slices.IndexFunc(s.Steps, func(step Step) bool { return step.Op == op }); i >= 0 {
		return s.Steps[i]
	}
	return Step{}
}

// UsesBucket reports whether recordings go to a bucket.
func (s Schedule) UsesBucket() bool {
	kind := s.Setting(Storage).Target
	return kind == RequestBucket || kind == DefaultBucket
}

// Unconditional reports whether the storage accepts every upload, however late.
func (s Schedule) Unconditional() bool { return s.UsesBucket() && s.Setting(Storage).Arg != Honours }

// recorded returns a meeting with one or two recordings, whose node fails.
func (g *generator) recorded() Schedule {
	g.Nodes, g.Quiet = pick(g, 1, 3, 3, 3, 3, 3, 3, 3), 5*time.Second
	g.Latency = pick[time.Duration](g, 5, 10, 30) * time.Millisecond
	g.add(Step{Op: Storage, Target: pick(g, OwnDisk, SharedDisk, RequestBucket, DefaultBucket, RequestBucket)})
	if g.UsesBucket() {
		g.Steps[0].Arg = pick(g, Honours, Ignores, Refuses)
	}
	if g.oneIn(3) {
		node := g.node()
		g.add(Step{Op: Skew, Target: node, For: pick[time.Duration](g, -120, -120, -30, 30, 120, 120) * time.Second})
	}
	g.users = users[:pick(g, 2, 2, 3)]
	for i, region := range g.rand.Perm(len(Regions))[:len(g.users)] {
		g.add(Step{At: time.Duration(i) * 300 * time.Millisecond, Op: Join, Target: g.users[i], Arg: Regions[region]})
	}
	publisher := g.users[0]
	g.add(Step{At: g.between(1200, 1600), Op: Publish, Target: publisher})
	g.add(Step{At: g.between(1200, 1600), Op: Camera, Target: publisher})

	at := 3 * time.Second
	kinds := []Op{RecordParticipant, RecordTrack, RecordAudio}
	first := pick(g, 0, 0, 1, 2)
	g.add(Step{At: at, Op: kinds[first], Target: publisher, Arg: pick(g, g.users[0], g.users[1], g.users[1])})
	if g.oneIn(2) {
		later, second := at+g.between(200, 900), kinds[(first+pick(g, 1, 2))%len(kinds)]
		g.add(Step{At: later, Op: second, Target: publisher, Arg: g.users[1]})
	}
	stop := g.recordingFaults(at + g.between(2000, 13_000))
	during := func() time.Duration { return g.between(4500, int(stop.Milliseconds())) }
	if g.oneIn(5) {
		g.add(Step{At: during(), Op: SwitchCodec, Target: publisher})
	}
	if g.oneIn(6) {
		muted := during()
		g.add(Step{At: muted, Op: Mute, Target: publisher})
		g.add(Step{At: muted + g.between(500, 7000), Op: Unmute, Target: publisher})
	}
	g.add(Step{At: stop, Op: StopEgress})
	g.otherWork(stop)
	if g.oneIn(3) {
		g.add(Step{At: 500 * time.Millisecond, Op: ChatFile})
	}
	if g.oneIn(4) {
		g.add(Step{Op: NewCluster})
	}
	if g.Nodes > 1 && !g.oneIn(3) {
		g.wipe()
	}
	return g.sorted()
}

// wipe makes the recorder lose its disks, if its crash is the only fault of the recordings. It leaves out the seeds in
// which a recording can end before that, because an application's finished file has no copy.
func (g *generator) wipe() {
	crashes := func(s Step) bool { return s.Target == Recorder && (s.Op == Kill || s.Op == PowerOff) }
	interferes := func(s Step) bool {
		return s.Op == SwitchCodec || s.Op == BucketOutage || s.Target == Successor || s.Target == Uploader || s.Target == LineHolder
	}
	if i := slices.IndexFunc(g.Steps, crashes); i >= 0 && !slices.ContainsFunc(g.Steps, interferes) {
		g.Steps[i].Arg = Wiped
	}
}

// otherWork adds a transcript, a SIP line or an empty room to some seeds.
func (g *generator) otherWork(stop time.Duration) {
	if speaker := g.users[1]; g.oneIn(4) {
		g.add(Step{At: g.between(1200, 1600), Op: Publish, Target: speaker})
		g.add(Step{At: g.between(2000, 3500), Op: Transcribe, Target: speaker})
	}
	if g.oneIn(3) {
		g.add(Step{Op: Line, Target: pick(g, NewestContact, NewestContact, AllContacts)})
		if op := pick(g, Freeze, Freeze, Partition, Kill, PowerOff, Stop); !g.oneIn(3) {
			g.add(Step{At: stop + g.between(0, 5000), Op: op, Target: LineHolder, For: g.between(2000, 32_000)})
		}
	}
	if g.oneIn(4) {
		fault, delay := pick(g, Kill, Kill, PowerOff), g.between(-1000, 5000)
		g.add(Step{At: stop, Op: EmptyRoom, Target: string(fault), Arg: delay.String(), For: g.between(500, 8000)})
	}
}

// recordingFaults adds faults from the given time, and returns when the recordings are stopped.
func (g *generator) recordingFaults(at time.Duration) (stop time.Duration) {
	faults := []Op{Kill, Kill, PowerOff, Stop, Freeze, Freeze}
	if g.Nodes > 1 {
		faults = append(faults, Partition, Partition, Partition)
	}
	if g.UsesBucket() {
		faults = append(faults, BucketOutage)
	}
	fault := Step{At: at, Op: pick(g, faults...), Target: Recorder, For: g.between(1000, 15_000)}
	if g.oneIn(4) || fault.Op == Partition && g.oneIn(2) { // an isolated node ends its recording after 25 s
		fault.For = g.between(26_000, 36_000)
	}
	if g.oneIn(8) {
		fault.Target = g.users[0]
	}
	g.add(fault)
	stop = at + fault.For + g.between(1000, 9000)
	if g.oneIn(3) {
		stop = at + g.between(0, int(fault.For.Milliseconds()))
	}
	if g.UsesBucket() && g.oneIn(5) { // the node fails with chunks that only its disk has
		from := max(at-g.between(0, 8000), 4*time.Second)
		g.add(Step{At: from, Op: BucketOutage, Target: Recorder, For: g.between(5000, 20_000)})
	}
	if g.Nodes > 1 && g.oneIn(3) {
		delay := pick(g, 0, g.between(0, 1000), g.between(1000, 7000)).String()
		g.add(Step{At: at, Op: pick(g, faults...), Target: Successor, Arg: delay, For: g.between(1000, 15_000)})
	}
	if g.UsesBucket() && g.oneIn(3) {
		op := pick(g, Freeze, Freeze, Freeze, Kill, PowerOff)
		g.add(Step{At: pick(g, at, stop), Op: op, Target: Uploader, For: g.between(4000, 25_000)})
	}
	return stop
}
