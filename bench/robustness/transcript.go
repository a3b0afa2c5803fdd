package robustness

import (
	"bytes"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"time"

	"maille/bench/robustness/history"
	"maille/bench/robustness/readback"
	"maille/bench/robustness/schedule"
	"maille/proto/livekit"
)

// journalPattern matches the segments of the unfinished transcripts in a node's data directory.
const journalPattern = "transcripts/segments/*/[^.]*"

func (r *recordingRun) startTranscript(s schedule.Step) {
	request := &livekit.CreateAgentDispatchRequest{
		Room: r.room, AgentName: "multi-user-transcriber", Metadata: `{"transcript":true}`,
	}
	r.call(history.Event{Name: "CreateDispatch", Node: r.balance(r.random(s), "").Name(), Room: r.room}, request, nil)
}

func (r *recordingRun) scanJournals(p *process) {
	for _, name := range must(filepath.Glob(filepath.Join(p.dataDir, journalPattern))) {
		content, _ := os.ReadFile(name) // the node may have deleted it meanwhile
		r.stored.addWords("the journal of "+p.Name(), content)
	}
}

// noteTranscript reads a transcript_ready webhook.
func (r *recordingRun) noteTranscript(info *livekit.EgressInfo) {
	for _, f := range info.GetFileResults() {
		if path.Ext(f.Filename) == ".json" {
			r.locked(func() { r.transcripts = append(r.transcripts, f.Location) })
		}
	}
}

func (r *recordingRun) checkTranscript(report *history.Report) {
	t := readback.Transcript{
		Start: *r.start.Load(), Skew: r.Setting(schedule.Skew).For, RecordingSkew: make(map[string]time.Duration),
		Delays: r.delays(), Unconditional: r.Unconditional(), Files: make(map[string][]byte),
	}
	for _, rec := range r.recordings {
		t.RecordingSkew[rec.id] = rec.skew
	}
	var locations []string
	r.locked(func() { locations, t.Wipes = slices.Clone(r.transcripts), slices.Clone(r.wipes) })
	for _, location := range locations {
		if content, ok := r.readFile(location); ok { // a later revision on another disk deletes this one
			t.Files[location] = content
			r.logf("announced %s: %s", location, bytes.Join(bytes.Fields(content), nil))
		}
	}
	r.disks.scan()
	r.stored.mu.Lock()
	t.Stored, t.Versions = maps.Clone(r.stored.words), maps.Clone(r.stored.transcripts)
	r.stored.mu.Unlock()
	readback.CheckTranscript(t, report)
}
