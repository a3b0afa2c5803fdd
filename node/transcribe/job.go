package transcribe

import (
	"context"
	"errors"
	"fmt"
	"time"

	"maille/node/files"
	"maille/node/room/events"
	"maille/node/store"
	"maille/proto/livekit"
	transcribepb "maille/proto/transcribe"
)

// jobKind holds the state of ended transcripts, by ID and labelled by state. Its Life is how long minutes can be retried.
var jobKind = store.Kind{Name: "transcripts", Prefix: "transcribe/job/", MaxEntries: 200_000, MaxBytes: 48 << 20, Life: 7 * 24 * time.Hour}

const (
	// claimTimeout frees the job of a node that is alive but has lost its disk or its configuration.
	claimTimeout = 2 * time.Hour
	// renewInterval is how often a node renews its claim while it writes minutes. The rest of claimTimeout allows for a
	// lost quorum.
	renewInterval = claimTimeout / 4
)

var errClaimed = errors.New("another node is working on the transcript")

// updateJob commits the change of a job, which is empty if it is new. It needs a quorum, so that the two sides of a
// partition cannot overwrite each other's files.
func (s *Service) updateJob(ctx context.Context, id string, change func(*transcribepb.Job) error) (*transcribepb.Job, error) {
	return store.Transact(ctx, s.deps.Store, func(tx *store.Tx) (*transcribepb.Job, error) {
		if err := tx.Lock(ctx, "transcript", id); err != nil {
			return nil, err
		}
		job, ok := s.jobs.Get(id)
		if !ok {
			job = new(transcribepb.Job)
		}
		if err := change(job); err != nil {
			return nil, err
		}
		return job, s.jobs.CommitIn(ctx, tx, id, job)
	})
}

// claimable reports whether no other node is working on a job.
func (s *Service) claimable(job *transcribepb.Job) bool {
	heldByOther := job.Node != "" && job.Node != s.self && s.deps.Cluster.Health(job.Node).Alive()
	expired := s.claimAge(job) > claimTimeout
	return idle(job) || !heldByOther || expired
}

func idle(job *transcribepb.Job) bool {
	return job.State == transcribepb.Job_DONE || job.State == transcribepb.Job_MINUTES_FAILED
}

func (s *Service) claimAge(job *transcribepb.Job) time.Duration {
	return s.now().Sub(time.UnixMilli(job.ClaimedMs))
}

// take assigns a claimable job to this node. A node from which it is taken may only be frozen, and write at any time.
func (s *Service) take(job *transcribepb.Job) {
	job.Contested = job.Contested || !idle(job) && job.Node != "" && job.Node != s.self
	job.Node, job.ClaimedMs = s.self, s.now().UnixMilli()
}

// advance changes a job unless it has been claimed again since claim.
func (s *Service) advance(claim *transcribepb.Job, change func(*transcribepb.Job)) error {
	_, err := s.updateJob(s.ctx, claim.Header.Id, func(job *transcribepb.Job) error {
		if job.Node != claim.Node || job.ClaimedMs != claim.ClaimedMs || job.VersionNs != claim.VersionNs {
			return errClaimed
		}
		change(job)
		return nil
	})
	return err
}

// updateSummary changes a job unless another node has taken over its minutes. Unlike advance, it accepts any time of
// the claim, because a renewal that has timed out may still have been committed.
func (s *Service) updateSummary(ctx context.Context, id string, change func(*transcribepb.Job)) error {
	_, err := s.updateJob(ctx, id, func(job *transcribepb.Job) error {
		if job.State != transcribepb.Job_SUMMARISING || job.Node != s.self {
			return errClaimed
		}
		change(job)
		return nil
	})
	return err
}

// renewClaim renews this node's claim to minutes if that is due. It returns errClaimed if another node has taken over.
func (s *Service) renewClaim(ctx context.Context, id string) error {
	job, _ := s.jobs.Get(id)
	if job.GetNode() == s.self && s.claimAge(job) < renewInterval {
		return nil
	}
	return s.updateSummary(ctx, id, func(job *transcribepb.Job) { job.ClaimedMs = s.now().UnixMilli() })
}

// Names of the webhook events.
const (
	transcriptReady = "transcript_ready"
	minutesReady    = "minutes_ready"
	minutesFailed   = "minutes_failed"
)

// publish describes the files as an EgressInfo, which the webhook receivers of LiveKit's SDKs can parse. A node that repeats
// the work of a failed node repeats the event's ID.
func (s *Service) publish(event string, h *transcribepb.Header, version int64, results ...*livekit.FileInfo) {
	s.metrics.files.WithLabelValues(event).Inc()
	if files.EditionOf(h.Id) != files.Original { // a host's draft
		return
	}
	info := &livekit.EgressInfo{EgressId: h.Id, RoomName: h.Room, RoomId: h.RoomSid, Status: livekit.EgressStatus_EGRESS_COMPLETE, FileResults: results}
	if event == minutesFailed {
		info.Status = livekit.EgressStatus_EGRESS_FAILED
	}
	s.deps.Events.Publish(&livekit.WebhookEvent{Event: event, Id: events.ID(event, fmt.Sprint(h.Id, " ", version)), EgressInfo: info})
}
