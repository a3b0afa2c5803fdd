package robustness

import (
	"fmt"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/bench/robustness/browser"
	"maille/bench/robustness/history"
	"maille/bench/robustness/readback"
	"maille/bench/robustness/schedule"
	"maille/proto/livekit"
)

const (
	// takeoverMessage is what a node logs when it continues another node's recording.
	takeoverMessage = "took over recording"
	// takeoverTimeout is how long a fault waits for its Successor.
	takeoverTimeout = 20 * time.Second
	// stopTimeout is how long the backend retries a stop request. It is longer than any sequence of faults.
	stopTimeout = 90 * time.Second
	// quietDelay lets every goroutine block before a fault that does not start with a step.
	quietDelay = time.Microsecond
)

// recording is a recording that the backend has started.
type recording struct {
	op             schedule.Op
	id, publisher  string
	track          string // empty if all tracks of the publisher are recorded
	via            string // the node that was asked
	takeovers      []readback.Takeover
	asked, stopped time.Duration
	skew           time.Duration // of its times; see recordingRun.skewOf
}

// recordingRun is the part of a run that only the seeds from FirstRecordingSeed have.
type recordingRun struct {
	*run
	disks     *disks
	bucket    *bucket
	stored    *storedMedia
	registrar *registrar

	// run.mu guards the fields below.
	recordings  []*recording
	sent        []sentFrame
	transcripts []string        // the location of each announced JSON file
	chatFile    *chatFile       // nil unless one was sent
	wipes       []time.Duration // when a node has lost its disks
	// uploadFault waits for the Uploader.
	uploadFault *schedule.Step
	counts      history.Counts
}

type sentFrame struct {
	readback.Counter
	track string
}

func (r *recordingRun) count(name string) { r.locked(func() { r.counts[name]++ }) }

// performStep returns false if the step has nothing to do with recordings.
func (r *recordingRun) performStep(s schedule.Step) bool {
	switch {
	case s.Op == schedule.Storage, s.Op == schedule.Line, s.Op == schedule.NewCluster:
		r.count(strings.TrimSpace(fmt.Sprintf("%s: %s %s", s.Op, s.Target, s.Arg)))
	case s.Op == schedule.EmptyRoom: // see settleFiles
	case s.Op == schedule.ChatFile:
		r.steps.Go(func() { r.sendChatFile(s) })
	case s.Op == schedule.Transcribe:
		r.steps.Go(func() { r.startTranscript(s) })
	case s.Target == schedule.LineHolder:
		if bindings := r.registrar.current(); len(bindings) > 0 {
			s.Target = bindings[len(bindings)-1].node
			r.count("faults: of a line holder")
			r.inject(s)
		}
	case s.Op == schedule.RecordParticipant, s.Op == schedule.RecordTrack, s.Op == schedule.RecordAudio:
		r.steps.Go(func() { r.startRecording(s) })
	case s.Op == schedule.StopEgress:
		r.stopRecordings()
	case s.Op == schedule.SwitchCodec:
		if p := r.page(s.Target); p != nil && p.SwitchCodec() {
			r.count("recordings: codec switches")
		}
	case s.Target == schedule.Recorder:
		if nodes := r.firstRecorders(); len(nodes) > 0 {
			s.Target = nodes[len(nodes)-1]
			r.inject(s)
		}
	case s.Target == schedule.Uploader:
		r.locked(func() { r.uploadFault = &s })
	case s.Target == schedule.Successor:
		r.steps.Go(func() { r.failSuccessor(s) })
	default:
		return false
	}
	return true
}

func (r *recordingRun) startRecording(s schedule.Step) {
	v, open := r.view(s.Target)
	via := r.resolve(s.Arg)
	if !open || via == nil {
		return
	}
	rec := &recording{op: s.Op, publisher: s.Target, via: via.Name(), asked: r.now().Duration()}
	file := &livekit.EncodedFileOutput{Filepath: string(s.Op) + "/file"}
	direct := &livekit.DirectFileOutput{Filepath: file.Filepath}
	if c := bucketConfig; r.Setting(schedule.Storage).Target == schedule.RequestBucket {
		to := &livekit.S3Upload{
			Endpoint: c.Endpoint, Bucket: c.Bucket, Region: c.Region, ForcePathStyle: true,
			AccessKey: c.AccessKey, Secret: c.Secret,
		}
		file.Output, direct.Output = &livekit.EncodedFileOutput_S3{S3: to}, &livekit.DirectFileOutput_S3{S3: to}
	}
	files := []*livekit.EncodedFileOutput{file}
	var method string
	var request proto.Message
	switch cameras := v.Participants[0].Cameras; {
	case s.Op == schedule.RecordParticipant:
		method = "StartParticipantEgress"
		request = &livekit.ParticipantEgressRequest{RoomName: r.room, Identity: s.Target, FileOutputs: files}
	case s.Op == schedule.RecordAudio && v.Track != "":
		method, rec.track, file.FileType = "StartTrackCompositeEgress", v.Track, livekit.EncodedFileType_OGG
		request = &livekit.TrackCompositeEgressRequest{RoomName: r.room, AudioTrackId: rec.track, FileOutputs: files}
	case s.Op == schedule.RecordTrack && len(cameras) > 0:
		method, rec.track = "StartTrackEgress", cameras[0]
		output := &livekit.TrackEgressRequest_File{File: direct}
		request = &livekit.TrackEgressRequest{RoomName: r.room, TrackId: rec.track, Output: output}
	default:
		return
	}
	info := new(livekit.EgressInfo)
	err := twirp(r.backend, via.Name(), method, token(backendClaims(r.room)), request, info)
	r.logf("%s on %s: %s %v", method, via.Name(), info.EgressId, err)
	if err == nil {
		rec.id = info.EgressId
		r.locked(func() { r.recordings = append(r.recordings, rec) })
		r.count("recordings: " + string(s.Op))
	}
}

// stopRecordings stops the recordings that have not been asked to stop yet.
func (r *recordingRun) stopRecordings() {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, rec := range r.recordings {
		if rec.stopped == 0 {
			rec.stopped = r.now().Duration()
			r.steps.Go(func() { r.stopRecording(rec) })
		}
	}
}

// stopRecording retries until a node accepts the request, or answers that the recording has ended.
func (r *recordingRun) stopRecording(rec *recording) {
	nodes, request := r.random(rec.op, "stop"), &livekit.StopEgressRequest{EgressId: rec.id}
	for start := time.Now(); time.Since(start) < stopTimeout; time.Sleep(time.Second) {
		node := r.balance(nodes, "").Name()
		err := twirp(r.backend, node, "StopEgress", token(backendClaims(r.room)), request, nil)
		r.logf("StopEgress %s on %s: %v", rec.id, node, err)
		if err == nil || strings.Contains(err.Error(), "failed_precondition") {
			return
		}
	}
}

// configurePage makes a page report the frames that it sends, and speak if it is transcribed.
func (r *recordingRun) configurePage(cfg *browser.Config) {
	if r.Setting(schedule.Transcribe).Target == cfg.Identity {
		cfg.Speak = speak
	}
	cfg.Sent = func(track string, c readback.Counter) {
		r.locked(func() { r.sent = append(r.sent, sentFrame{c, track}) })
	}
}

// noteTakeover reads a line of a node's log.
func (r *recordingRun) noteTakeover(node, line string) {
	if !strings.Contains(line, takeoverMessage) {
		return
	}
	r.count("recordings: taken over")
	r.locked(func() {
		for _, rec := range r.recordings {
			if strings.Contains(line, rec.id) {
				rec.takeovers = append(rec.takeovers, readback.Takeover{Node: node, At: r.now().Duration()})
			}
		}
	})
}

// firstRecorders returns the nodes that have run the first recording, in order.
func (r *recordingRun) firstRecorders() []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.recordings) == 0 {
		return nil
	}
	nodes := []string{r.recordings[0].via} // of the nodes without a recording, the one that is asked starts it
	for _, t := range r.recordings[0].takeovers {
		nodes = append(nodes, t.Node)
	}
	return nodes
}

func (r *recordingRun) failSuccessor(s schedule.Step) {
	const pollInterval = 20 * time.Millisecond
	before := len(r.firstRecorders())
	for start := time.Now(); time.Since(start) < takeoverTimeout; time.Sleep(pollInterval) {
		if nodes := r.firstRecorders(); len(nodes) > before {
			time.Sleep(must(time.ParseDuration(s.Arg)) + quietDelay)
			s.Target = nodes[before]
			r.count("faults: of a successor")
			r.inject(s)
			return
		}
	}
}

// interruptUpload starts the fault that waits for an Uploader, if any. It returns how long the upload is delayed.
func (r *recordingRun) interruptUpload(node string) time.Duration {
	var s *schedule.Step
	r.locked(func() {
		s, r.uploadFault = r.uploadFault, nil
		if s != nil {
			r.steps.Add(1)
		}
	})
	if s == nil {
		return 0
	}
	defer r.steps.Done()
	time.Sleep(quietDelay)
	s.Target = node
	r.count("faults: during an upload")
	r.inject(*s)
	if s.Op == schedule.Freeze {
		return s.For
	}
	return 0
}

// nodeAt returns the name of the node that has an address.
func (r *recordingRun) nodeAt(addr string) string {
	for i := range r.Nodes {
		if strings.HasPrefix(addr, nodeIP(i)+":") {
			return schedule.NodeName(i)
		}
	}
	return addr
}
