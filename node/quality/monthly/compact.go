package monthly

import (
	"strings"
	"time"

	"maille/node/cluster"
	"maille/node/store"
	adminpb "maille/proto/admin"
)

// An autoscaled cluster starts hundreds of nodes in a month. With many labels, their entries would fill the table long
// before they expire.

const (
	// compactInterval is short enough for a node that restarts daily.
	compactInterval = 6 * time.Hour
	// sumRun stands for the run in the ID of a month's sum.
	sumRun = "sum"
)

var compaction = cluster.Chore{Delay: time.Hour}

// compact merges the entries of each month before the previous one, which no node still counts.
func (s *Service) compact(now time.Time) {
	if !s.deps.Cluster.Designated(compaction) {
		return
	}
	open, runs := monthOf(monthStart(now, -1)), make(map[string]int)
	for _, row := range s.table.List("") {
		runs[row.Value.Month]++
	}
	for name, n := range runs {
		if name >= open || n == 1 {
			continue
		}
		if _, err := store.Transact(s.ctx, s.deps.Store, func(tx *store.Tx) (any, error) { return nil, s.merge(tx, name, now) }); err != nil {
			s.deps.Log.Info("cannot compact the usage counters yet", "month", name, "err", err)
			return
		}
	}
}

// merge writes a month's sum, and then deletes its parts. The sum lists them, so an interruption counts nothing twice.
func (s *Service) merge(tx *store.Tx, name string, now time.Time) error {
	start, err := time.Parse(monthLayout, name)
	if err != nil {
		return err
	}
	if err := tx.Lock(s.ctx, "usage", name); err != nil {
		return err
	}
	rows := s.table.List(name + "/")
	m := sum(rows)[name]
	if m == nil { // it has just expired
		return nil
	}
	total := m.message(name)
	for _, row := range rows {
		if run := runOf(row); run != sumRun {
			total.MergedRuns = append(total.MergedRuns, run)
		}
	}
	if err := s.table.CommitInFor(s.ctx, tx, name+"/"+sumRun, total, monthStart(start, 1).Add(kind.Life).Sub(now)); err != nil {
		return err
	}
	for _, run := range total.MergedRuns {
		if err := s.table.CommitDeleteIn(s.ctx, tx, name+"/"+run); err != nil {
			return err
		}
	}
	return nil
}

func runOf(row store.Row[*adminpb.UsageMonth]) string {
	_, run, _ := strings.Cut(row.ID, "/")
	return run
}

// sum adds up entries, except those that a month's sum already contains.
func sum(rows []store.Row[*adminpb.UsageMonth]) ledger {
	all, merged := make(ledger), make(map[string]bool)
	for _, row := range rows {
		for _, run := range row.Value.MergedRuns {
			merged[row.Value.Month+"/"+run] = true
		}
	}
	for _, row := range rows {
		if !merged[row.ID] {
			all.addEntry(row.Value)
		}
	}
	return all
}
