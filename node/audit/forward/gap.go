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

// gapLine uses the field names of audit.Entry.
type gapLine struct {
	Time  time.Time `json:"time"`
	Event string    `json:"event"`
	Lost  uint64    `json:"lost"`
	// Previous is the hash of the last lost line, to which the next line refers.
	Previous string `json:"previous"`
}

// merge returns the gap that replaces consecutive items.
func merge(items []item) (gap item) {
	for _, it := range items {
		gap = item{Line: Line{Time: it.Time, Hash: it.Hash}, lost: gap.lost + max(it.lost, 1)}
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

func (f *Forwarder) saveGap(gap item) {
	if gap.lost == 0 {
		return
	}
	f.cfg.Log.Error("audit log lines were not forwarded before the shutdown", "to", f.cfg.Address, "lines", gap.lost)
	if f.cfg.GapFile == "" {
		return
	}
	if err := filesystem.WriteFile(f.cfg.GapFile, gap.line().JSON, 0o600); err != nil {
		f.cfg.Log.Error("cannot save the number of audit log lines that were not forwarded", "err", err)
	}
}

func (f *Forwarder) restoreGap() {
	text, err := os.ReadFile(f.cfg.GapFile)
	if errors.Is(err, fs.ErrNotExist) {
		return
	}
	var saved gapLine
	if err == nil {
		err = errors.Join(json.Unmarshal(text, &saved), os.Remove(f.cfg.GapFile))
	}
	if err != nil {
		f.cfg.Log.Error("cannot restore the number of audit log lines that were not forwarded", "err", err)
	}
	if saved.Lost > 0 {
		f.queue.addShutdownGap(item{Line: Line{Time: saved.Time, Hash: saved.Previous}, lost: saved.Lost})
	}
}
