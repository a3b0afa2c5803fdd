package forward

import (
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"time"

	"maille/mesh/filesystem"
)

// GapEvent is the event of a line that stands for lines that were not forwarded. It is not part of the hash chain, and
// not in the node's files.
const GapEvent = "forwarding_gap"

// checkpointInterval is how often, and after how long, undelivered lines are counted in the gap file. A healthy collector
// confirms a line sooner, so that nothing is written.
const checkpointInterval = time.Second

// gapLine uses the field names of audit.Entry.
type gapLine struct {
	Time  time.Time `json:"time"`
	Event string    `json:"event"`
	Lost  uint64    `json:"lost"`
	// Previous is the hash of the last lost line, to which the next line refers.
	Previous string `json:"previous"`
}

// merge returns the gap that replaces consecutive items.
func merge(lists ...[]item) (gap item) {
	for _, items := range lists {
		for _, it := range items {
			gap = item{Line: Line{Time: it.Time, Hash: it.Hash}, lost: gap.lost + max(it.lost, 1)}
		}
	}
	return gap
}

// line returns what the collector receives for an item.
func (it item) line() Line {
	if it.lost == 0 {
		return it.Line
	}
	text, _ := json.Marshal(gapLine{it.Time, GapEvent, it.lost, it.Hash}) // the time was encoded or decoded before
	return Line{Time: it.Time, Event: GapEvent, JSON: text}
}

// checkpoint keeps the gap file current until Close is called, so that a crash during an outage is reported too.
func (f *Forwarder) checkpoint() {
	tick := time.NewTicker(checkpointInterval)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
			f.saveGap(f.queue.undelivered(checkpointInterval))
		case <-f.closing:
			return
		}
	}
}

// saveGap replaces the gap file, or deletes it if the gap is empty.
func (f *Forwarder) saveGap(gap item) {
	if f.cfg.GapFile == "" || !f.saved.failed && gap.lost == f.saved.lost && gap.Hash == f.saved.hash {
		return
	}
	var err error
	if gap.lost > 0 {
		err = filesystem.WriteFile(f.cfg.GapFile, gap.line().JSON, 0o600)
	} else if err = os.Remove(f.cfg.GapFile); errors.Is(err, fs.ErrNotExist) {
		err = nil
	}
	if err != nil && !f.saved.failed {
		f.cfg.Log.Error("cannot save the number of audit log lines that were not forwarded", "err", err)
	}
	f.saved = savedGap{gap.lost, gap.Hash, err != nil}
}

// savedGap describes the gap file.
type savedGap struct {
	lost   uint64
	hash   string
	failed bool // the file could not be written or read
}

func (f *Forwarder) restoreGap() {
	text, err := os.ReadFile(f.cfg.GapFile)
	if errors.Is(err, fs.ErrNotExist) {
		return
	}
	var saved gapLine
	if err == nil {
		err = json.Unmarshal(text, &saved)
	}
	if err != nil {
		f.cfg.Log.Error("cannot restore the number of audit log lines that were not forwarded", "err", err)
	}
	f.saved = savedGap{saved.Lost, saved.Previous, err != nil}
	if saved.Lost > 0 {
		f.queue.addShutdownGap(item{Line: Line{Time: saved.Time, Hash: saved.Previous}, lost: saved.Lost})
	}
}
