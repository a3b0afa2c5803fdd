package minutes

import (
	"slices"
	"time"

	"maille/node/blob"
	"maille/node/store"
	transcribepb "maille/proto/transcribe"
)

const (
	// queueInterval is how often a node looks for minutes to write.
	queueInterval = time.Second
	// maxSummaries limits the minutes that a node writes concurrently with a chat server. The others wait in the store.
	// The installed model writes one at a time.
	maxSummaries = 2
	// writerTimeout is how long minutes wait for a node that can write them, while no node writes any. It outlasts a
	// restart of the only node that has the model.
	writerTimeout = 10 * time.Minute
)

type jobRow = store.Row[*transcribepb.Job]

// startMinutes starts the minutes that are assigned to this node or to none, or whose node has failed. It releases
// those that it cannot start, so that another node can. waiting is only for this function, and has the time since which
// each job has lacked a node that can write it.
func (s *Service) startMinutes(waiting map[string]time.Time) {
	rows := s.transcripts.Jobs.Table.Find(transcribepb.Job_SUMMARISING.String())
	// The nodes with the model may all be busy.
	busy := slices.ContainsFunc(rows, func(row jobRow) bool { return !s.transcripts.Jobs.Vacant(row.Value) })
	for id := range waiting {
		if busy || !slices.ContainsFunc(rows, func(row jobRow) bool { return row.ID == id }) {
			delete(waiting, id)
		}
	}
	for _, row := range rows {
		regions := row.Value.Header.GetRegions()
		if !blob.Within(regions, s.region) || !s.transcripts.Jobs.Vacant(row.Value) || s.isSummarising(row.ID) {
			continue
		}
		due := s.Check(regions) == nil
		if !due {
			if waiting[row.ID].IsZero() {
				waiting[row.ID] = time.Now()
			}
			due = time.Since(waiting[row.ID]) >= writerTimeout // the attempt reports the failure
		}
		switch {
		case due && s.reserveSummary(row.ID):
			s.unit.Go(&s.workers, func() {
				defer s.releaseSummary(row.ID)
				s.summarise(row.ID)
			})
		case row.Value.Node == s.self: // without a quorum, the next pass retries
			_ = s.transcripts.Jobs.Release(s.listening, row.ID, row.Value)
		}
	}
}

func (s *Service) isSummarising(id string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.summarising[id]
}

func (s *Service) reserveSummary(id string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.summarising) >= maxSummaries || s.hasModel() && len(s.summarising) > 0 {
		return false
	}
	s.summarising[id] = true
	return true
}

func (s *Service) releaseSummary(id string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.summarising, id)
}
