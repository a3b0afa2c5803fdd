package recordings

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/node/files"
	"maille/node/minutes/drafting"
	filespb "maille/proto/files"
	"maille/proto/livekit"
	"maille/relay/fault"
)

// Values of Item.State.
const (
	recording   = "recording"
	processing  = "processing"
	ready       = "ready"
	unavailable = "unavailable" // until a node or the bucket is back
	missing     = "missing"     // from its storage
	otherRegion = "other_region"
	failed      = "failed"
)

// Item is a recording, a transcript or minutes, as the page receives it.
type Item struct {
	ID        string    `json:"id"`
	Kind      string    `json:"kind"`
	State     string    `json:"state"`
	Started   time.Time `json:"started"`
	DurationS float64   `json:"duration_s"`
	Expires   time.Time `json:"expires,omitzero"`
	Deletable bool      `json:"deletable"`
	Formats   []Format  `json:"formats"`

	// Edition and Original are set for a corrected or approved document. Original is that of which it is an edition.
	Edition  files.Edition `json:"edition,omitempty"`
	Original string        `json:"original,omitempty"`
	// Version changes with a document's text, and increases. Export is the URL of the document for a word processor.
	Version string `json:"version,omitempty"`
	Export  string `json:"export,omitempty"`
	// Rewrite is processing or failed for minutes that a host has asked to be written again.
	Rewrite string `json:"rewrite,omitempty"`
	// Progress is set while a node is writing minutes.
	Progress *drafting.Progress `json:"progress,omitempty"`

	// Part counts from 1 among the Parts files of a recording. Both are 0 if it has only one.
	Part  int `json:"part,omitempty"`
	Parts int `json:"parts,omitempty"`
	// Missing lists where a recording lacks media, in order.
	Missing []Gap `json:"missing,omitempty"`

	group string
}

// Format is one file of an Item that is ready.
type Format struct {
	Format string `json:"format"`
	Size   int64  `json:"size"`
	URL    string `json:"url"`
}

func newItem(f *filespb.File, state string) Item {
	item := Item{
		ID: files.Item(f), Kind: strings.ToLower(f.Kind.String()), State: state, Formats: []Format{},
		Started: time.Unix(0, f.StartedNs).UTC().Truncate(time.Millisecond), DurationS: time.Duration(f.DurationNs).Seconds(),
	}
	item.group, item.Edition = f.Group, files.EditionOf(f.Group)
	if item.Edition != files.Original {
		item.Original = files.Item(&filespb.File{Group: files.Original.Of(f.Group), Kind: f.Kind})
	}
	if f.ExpiresMs != 0 {
		item.Expires = time.UnixMilli(f.ExpiresMs).UTC()
	}
	return item
}

// List returns a room's items, newest first. A file's URL is base followed by the name that Serve takes.
func (s *Service) List(ctx context.Context, room, base string) ([]Item, error) {
	// Egress is asked first, because a file enters the index before its recording ends.
	recordings, err := s.listEgress(ctx, room)
	if err != nil {
		return nil, err
	}
	stored := s.files.List(room)
	items := withParts(s.itemsOf(ctx, stored, base), stored)
	for _, info := range recordings {
		if IsOwn(info) && !s.files.Discarded(room, info.EgressId) {
			items = append(items, unfinished(info, stored)...)
		}
	}
	slices.SortFunc(items, func(a, b Item) int { return cmp.Or(b.Started.Compare(a.Started), cmp.Compare(b.ID, a.ID)) })
	return items, nil
}

// withProgress adds the progress of the minutes that are being written.
func (s *Routes) withProgress(items []Item) []Item {
	for i, item := range items {
		if item.Kind == "minutes" && (item.State == processing || item.Rewrite == processing) {
			items[i].Progress = s.Minutes.Progress(item.group)
		}
	}
	return items
}

// Shared is like List for those of the given items that are stored, in no particular order.
func (s *Service) Shared(ctx context.Context, room, base string, ids []string) []Item {
	shared := slices.DeleteFunc(s.files.List(room), func(f *filespb.File) bool {
		return !slices.Contains(ids, files.Item(f))
	})
	return withParts(s.itemsOf(ctx, shared, base), shared)
}

func (s *Service) itemsOf(ctx context.Context, list []*filespb.File, base string) []Item {
	items := []Item{}
	for i, state := range s.states(ctx, list) { // the formats of an item are adjacent
		f := list[i]
		if i == 0 || files.Item(list[i-1]) != files.Item(f) {
			items = append(items, newItem(f, state))
		}
		item := &items[len(items)-1]
		if state == ready {
			item.State, item.Formats = ready, append(item.Formats, Format{f.Extension, f.Size, base + files.Name(f)})
		}
		if state == ready && f.Extension == "json" {
			item.Version, item.Export = files.Version(f), base+item.ID+".odt"
		}
		if item.Edition == files.Edited && (state == processing || state == failed) {
			item.Rewrite = state
		}
		item.Deletable = item.State != processing
	}
	return items
}

const (
	probeConcurrency = 16
	// probeTimeout limits how long storage that hangs can delay a list. It allows for 500 files at an RTT of 60 ms.
	probeTimeout = 4 * time.Second
)

func (s *Service) states(ctx context.Context, list []*filespb.File) []string {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	states, unit := slices.Repeat([]string{unavailable}, len(list)), s.faults.Unit(fault.APICall, nil)
	unit.Each(len(list), probeConcurrency, func(i int) { states[i] = s.stateOf(ctx, list[i]) })
	return states
}

func (s *Service) stateOf(ctx context.Context, f *filespb.File) string {
	switch {
	case f.State == filespb.State_PENDING:
		return processing
	case f.State == filespb.State_FAILED:
		return failed
	case !s.files.InRegion(f):
		return otherRegion
	case ctx.Err() != nil: // a file that there was no time to probe must stay within reach
		return ready
	}
	switch status.Code(s.files.Probe(ctx, f)) {
	case codes.OK:
		return ready
	case codes.NotFound:
		return missing
	}
	return unavailable
}

// unfinished returns the parts of a recording that have not been stored. A failover starts a new part if the
// chunks had no copy.
func unfinished(info *livekit.EgressInfo, stored []*filespb.File) (items []Item) {
	parts := info.FileResults
	if len(parts) == 0 {
		parts = []*livekit.FileInfo{{}}
	}
	for i, part := range parts {
		state := unavailable
		switch last := i == len(parts)-1; {
		case part.Size > 0, part.EndedAt > 0: // stored, or known to be empty
			continue
		case slices.ContainsFunc(stored, func(f *filespb.File) bool { return isPart(f, info.EgressId, part) }):
			continue
		case info.Status == livekit.EgressStatus_EGRESS_FAILED:
			state = failed
		case info.Status == livekit.EgressStatus_EGRESS_ABORTED, last && i > 0 && info.Status > livekit.EgressStatus_EGRESS_ENDING:
			continue // stopped before it had any media
		case !last || info.Error != "":
		case info.Status < livekit.EgressStatus_EGRESS_ENDING:
			state = recording
		case info.Status == livekit.EgressStatus_EGRESS_ENDING:
			state = processing
		}
		group := info.EgressId + "_" + strconv.FormatInt(part.StartedAt, 36)
		f := &filespb.File{Group: group, StartedNs: cmp.Or(part.StartedAt, info.UpdatedAt)}
		items = append(items, newItem(f, state))
	}
	return items
}

// isPart reports whether a stored file is the given result of a recording, which may not have its name yet.
func isPart(f *filespb.File, egressID string, part *livekit.FileInfo) bool {
	return files.EgressID(f) == egressID && (f.StartedNs == part.StartedAt || f.Path == part.Filename)
}
