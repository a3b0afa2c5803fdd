package robustness

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"path"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/bench/robustness/history"
	"maille/bench/robustness/readback"
	"maille/bench/robustness/schedule"
	"maille/node/auth"
	"maille/node/config"
	"maille/proto/livekit"
)

// uploadTimeout is how long after the last step a fault still waits for its Uploader.
const uploadTimeout = 4 * time.Second

// newRecordingRun starts the servers outside the cluster, and watches the disks until ctx is done.
func newRecordingRun(ctx context.Context, base *run) *recordingRun {
	r := &recordingRun{run: base, counts: make(history.Counts)}
	r.stored, r.disks, r.registrar = newStoredMedia(r.logf), newDisks(r), startRegistrar(r)
	r.startBucket()
	r.serve(r.backend, ":81", http.HandlerFunc(serveSpeech))
	r.cleanups.Go(func() {
		for ; ctx.Err() == nil; time.Sleep(scanInterval) {
			r.disks.scan()
			for _, p := range r.running() {
				r.scanJournals(p)
			}
		}
	})
	return r
}

func (r *recordingRun) configure(cfg *config.Config) {
	if r.Setting(schedule.Storage).Target == schedule.DefaultBucket {
		cfg.Record.S3 = bucketConfig
	}
	if r.includes(schedule.Line) {
		cfg.SIP.Port, cfg.SIP.Trunks = 5060, lineTrunks
	}
	if r.includes(schedule.ChatFile) {
		cfg.Meetings.Enabled, cfg.Meetings.ChatFileMB = true, 1
	}
	if r.includes(schedule.Transcribe) {
		cfg.Transcribe.URL, cfg.Webhook.Events = speechURL, []string{"room_finished", "transcript_ready"}
	}
}

// emptyRoom lets a user visit a room alone, and kills the user's node around the departure.
func (r *recordingRun) emptyRoom(s schedule.Step) {
	random := r.random(s)
	claims := &auth.Claims{Identity: newcomer, Video: &auth.Grants{RoomJoin: true, Room: sideRoom}}
	r.open(newcomer, schedule.Regions[random.IntN(len(schedule.Regions))], newcomer, token(claims))
	time.Sleep(time.Duration(2+random.IntN(6)) * time.Second)
	v, _ := r.view(newcomer)
	r.after(time.Second, r.page(newcomer).Leave)
	time.Sleep(time.Second + must(time.ParseDuration(s.Arg)) + quietDelay)
	r.count("faults: around the last departure")
	r.inject(schedule.Step{Op: schedule.Op(s.Target), Target: v.Node, For: s.For})
	r.steps.Wait()
}

// settleFiles lets everyone leave, and observes the outside world until it satisfies every invariant, or until
// settleTimeout.
func (r *recordingRun) settleFiles() history.Report {
	r.stopRecordings() // if the schedule has not
	r.steps.Wait()
	time.Sleep(uploadTimeout)
	r.locked(func() { r.uploadFault = nil })
	r.steps.Wait()
	lostFiles := r.checkChatFile()
	for _, p := range r.pages {
		p.Leave()
	}
	if r.includes(schedule.EmptyRoom) {
		r.emptyRoom(r.Setting(schedule.EmptyRoom))
	}
	var healed history.Time
	r.locked(func() { healed = history.Healed(r.events) })
	time.Sleep((healed + history.RegistrationTimeout - r.now()).Duration())
	for deadline := time.Now().Add(settleTimeout); ; time.Sleep(r.Quiet) {
		if r.includes(schedule.Line) {
			r.registrar.observe()
		}
		var report history.Report
		r.locked(func() {
			report = history.CheckOutside(r.events)
			maps.Copy(report.Counts, r.counts)
		})
		for _, rec := range r.recordings {
			r.checkRecording(rec, &report)
		}
		if r.includes(schedule.Transcribe) {
			r.checkTranscript(&report)
		}
		report.Violations = append(report.Violations, r.chatFileRemains()...)
		if len(report.Violations) > 0 && time.Now().Before(deadline) {
			r.logf("not converged: %v", report.Violations[0])
			continue
		}
		report.Violations = append(report.Violations, lostFiles...)
		report.Counts["simulated seconds"] = int(r.now() / history.Second)
		return report
	}
}

func (r *recordingRun) checkRecording(rec *recording, report *history.Report) {
	info, err := r.listRecording(rec.id)
	if err != nil {
		report.Violations = append(report.Violations, history.Violation{Invariant: history.Result, Detail: err.Error()})
		return
	}
	r.logf("listed %v", info)
	started := time.Unix(0, info.StartedAt).Sub(*r.start.Load())
	rec.skew = r.skewOf(started - rec.asked)
	observed := readback.Recording{
		Name: string(rec.op), Info: info, Origin: started - rec.skew, Stop: rec.stopped,
		Delays: r.delays(), Unconditional: r.Unconditional(), Files: make(map[string]readback.Media),
	}
	r.locked(func() {
		observed.Takeovers, observed.Wipes = slices.Clone(rec.takeovers), slices.Clone(r.wipes)
		for _, frame := range r.sent {
			if frame.Publisher == rec.publisher && (rec.track == "" || frame.track == rec.track) {
				observed.Sent = append(observed.Sent, frame.Counter)
			}
		}
	})
	for _, name := range slices.Concat(r.disks.scan(), r.bucket.paths()) {
		if _, entry, ok := strings.Cut(name, unfinishedDir); ok && entry != "check" && !r.belongsToAnother(name, rec) {
			observed.Unfinished = append(observed.Unfinished, name)
		}
	}
	r.stored.describe(&observed)
	for _, f := range info.FileResults {
		if content, ok := r.readFile(f.Location); ok && path.Base(f.Location) == path.Base(f.Filename) {
			observed.Files[f.Location] = readback.Parse(content)
		}
	}
	readback.Check(observed, report)
}

func (r *recordingRun) belongsToAnother(name string, rec *recording) bool {
	return slices.ContainsFunc(r.recordings, func(other *recording) bool {
		return other != rec && strings.Contains(name, other.id)
	})
}

// listRecording returns the result on which all nodes agree.
func (r *recordingRun) listRecording(id string) (info *livekit.EgressInfo, err error) {
	for _, p := range r.running() {
		request, list := &livekit.ListEgressRequest{EgressId: id}, new(livekit.ListEgressResponse)
		switch err := twirp(p.Host, p.Name(), "ListEgress", token(backendClaims(r.room)), request, list); {
		case err != nil || len(list.Items) != 1:
			return nil, fmt.Errorf("%s does not list %s: %v", p.Name(), id, err)
		case info != nil && !proto.Equal(info, list.Items[0]):
			return nil, fmt.Errorf("%s lists {%v}, but another node lists {%v}", p.Name(), list.Items[0], info)
		}
		info = list.Items[0]
	}
	return info, nil
}

// skewOf returns the error of the clock that has dated a recording, given how long after the request it seems to have
// started. Skews are so large that only one clock puts the start near the request.
func (r *recordingRun) skewOf(delay time.Duration) time.Duration {
	if skew := r.Setting(schedule.Skew).For; (delay - skew).Abs() < delay.Abs() {
		return skew
	}
	return 0
}

func (r *recordingRun) readFile(location string) (content []byte, ok bool) {
	if key, ok := strings.CutPrefix(location, bucketConfig.Endpoint+"/"+bucketConfig.Bucket+"/"); ok {
		return r.bucket.read(key)
	}
	content, err := r.disks.read(location)
	return content, err == nil
}

func (r *recordingRun) delays() (all readback.Delays) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, e := range r.events {
		if e.Kind == history.Fault && e.Name != history.Harmless && e.Name != history.Skewed {
			all.Add(e, e.Reason == string(schedule.Freeze))
		}
	}
	return all
}
