package transcripts

import (
	"fmt"
	"strings"
	"time"

	"maille/node/feature"
	"maille/node/files"
	"maille/node/room/events"
	"maille/node/store"
	"maille/node/work"
	"maille/proto/livekit"
	transcribepb "maille/proto/transcribe"
)

// jobKind holds the state of ended transcripts, by ID and labelled by state. Its Life is how long minutes can be retried.
var jobKind = store.Kind{Name: "transcripts", Prefix: "transcribe/job/", MaxEntries: 200_000, MaxBytes: 48 << 20, Life: 7 * 24 * time.Hour}

// claimTimeout frees the job of a node that is alive but has lost its disk or its configuration.
const claimTimeout = 2 * time.Hour

// openJobs uses committed claims, because the two sides of a partition would otherwise overwrite each other's files.
func openJobs(d feature.Deps) *work.Committed[*transcribepb.Job] {
	return &work.Committed[*transcribepb.Job]{
		Cluster: d.Cluster, Store: d.Store, Guard: "transcript", Timeout: claimTimeout,
		Table: store.NewTable(d.Store, jobKind, func(j *transcribepb.Job) []string { return []string{j.State.String()} }),
		Tenure: func(j *transcribepb.Job) work.Tenure {
			ended := j.State == transcribepb.Job_DONE || j.State == transcribepb.Job_MINUTES_FAILED
			claim := work.Claim{Term: j.VersionNs, Node: j.Node, Ended: ended}
			return work.Tenure{Claim: claim, Renewed: time.UnixMilli(j.ClaimedMs), Contested: j.Contested}
		},
		SetTenure: func(j *transcribepb.Job, t work.Tenure) {
			j.VersionNs, j.Node, j.ClaimedMs, j.Contested = t.Term, t.Node, t.Renewed.UnixMilli(), t.Contested
		},
	}
}

// releaseOrphans frees the transcripts that this node had claimed before it lost its journals.
func (s *Service) releaseOrphans() {
	for _, row := range s.Jobs.Table.Find(transcribepb.Job_WRITING.String()) {
		if row.Value.Node == s.self && s.findJournal(row.ID) == nil && s.findJournal(strings.TrimSuffix(row.ID, asideSuffix)) == nil {
			_ = s.Jobs.Release(s.ctx, row.ID, row.Value) // without a quorum, the next pass retries
		}
	}
}

// Names of the webhook events.
const (
	transcriptReady = "transcript_ready"
	MinutesReady    = "minutes_ready"
	MinutesFailed   = "minutes_failed"
)

// Publish sends a webhook event. It describes the files as an EgressInfo, which the webhook receivers of LiveKit's SDKs can parse. A node that repeats
// the work of a failed node repeats the event's ID.
func (s *Service) Publish(event string, h *transcribepb.Header, version int64, results ...*livekit.FileInfo) {
	s.metrics.events.WithLabelValues(event).Inc()
	if files.EditionOf(h.Id) != files.Original { // a host's draft
		return
	}
	info := &livekit.EgressInfo{EgressId: h.Id, RoomName: h.Room, RoomId: h.RoomSid, Status: livekit.EgressStatus_EGRESS_COMPLETE, FileResults: results}
	if event == MinutesFailed {
		info.Status = livekit.EgressStatus_EGRESS_FAILED
	}
	s.deps.Events.Publish(&livekit.WebhookEvent{Event: event, Id: events.ID(event, fmt.Sprint(h.Id, " ", version)), EgressInfo: info})
}
