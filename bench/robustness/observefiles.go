package robustness

import (
	"context"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/bench/robustness/history"
	"maille/bench/robustness/readback"
	"maille/proto/livekit"
)

// uploadTimeout is how long after the last step a fault still waits for its Uploader.
const uploadTimeout = 4 * time.Second

// newRecordingRun creates the disks and the bucket, and watches them until ctx is done.
func newRecordingRun(ctx context.Context, base *run) *recordingRun {
	r := &recordingRun{run: base, counts: make(history.Counts)}
	r.stored, r.disks = &storedMedia{logf: r.logf, versions: make(map[string][]readback.Media)}, newDisks(r)
	r.startBucket()
	r.cleanups.Go(func() {
		for ; ctx.Err() == nil; time.Sleep(scanInterval) {
			r.disks.scan()
		}
	})
	return r
}

// settleFiles observes the storage until it satisfies every invariant, or until settleTimeout.
func (r *recordingRun) settleFiles() history.Report {
	r.stopRecordings() // if the schedule has not
	r.steps.Wait()
	time.Sleep(uploadTimeout)
	r.locked(func() { r.uploadFault = nil })
	r.steps.Wait()
	for _, p := range r.pages {
		p.Leave()
	}
	deadline := time.Now().Add(settleTimeout)
	for time.Sleep(r.Quiet - uploadTimeout); ; time.Sleep(observeInterval) {
		var report history.Report
		r.locked(func() {
			report = history.CheckOutside(r.events)
			maps.Copy(report.Counts, r.counts)
		})
		for _, rec := range r.recordings {
			r.checkRecording(rec, &report)
		}
		if len(report.Violations) > 0 && time.Now().Before(deadline) {
			r.logf("not converged: %v", report.Violations[0])
			continue
		}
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
	observed := readback.Recording{
		Name: string(rec.op), Info: info, Origin: r.trueStart(rec, info), Stop: rec.stopped,
		Unconditional: r.usesBucket() && r.setting(Storage).Arg != Honours, Files: make(map[string]readback.Media),
	}
	r.locked(func() {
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

// trueStart returns the true time of a recording's started_at, which is on the clock of the node that started it. Skews
// are so large that only one clock puts it near the request.
func (r *recordingRun) trueStart(rec *recording, info *livekit.EgressInfo) time.Duration {
	listed := time.Unix(0, info.StartedAt).Sub(*r.start.Load())
	if corrected := listed - r.setting(Skew).For; (corrected - rec.asked).Abs() < (listed - rec.asked).Abs() {
		return corrected
	}
	return listed
}

func (r *recordingRun) readFile(location string) (content []byte, ok bool) {
	if key, ok := strings.CutPrefix(location, bucketConfig.Endpoint+"/"+bucketConfig.Bucket+"/"); ok {
		return r.bucket.read(key)
	}
	content, err := r.disks.read(location)
	return content, err == nil
}
