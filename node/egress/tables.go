package egress

import (
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/node/config"
	"maille/node/store"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

const (
	// activeTTL is how long an active recording is kept after its last write. endedTTL is how long a recording is still
	// listed after it ends, as in LiveKit's server.
	activeTTL = 30 * 24 * time.Hour
	endedTTL  = 24 * time.Hour

	// maxRecordings is sized for one day of recordings in a nationwide deployment. A record takes about 1 kB, and a
	// command takes less than 100 bytes unless it lists streams.
	maxRecordings = 100_000
	// maxInterrupted limits the size of each of the tables to which entries are only added after a failure.
	maxInterrupted = 20_000
)

// tables holds the cluster-wide recording state. All writes are provisional, so they need no quorum.
type tables struct {
	recordings *store.Table[*meshpb.Recording]      // by egress ID
	commands   *store.Table[*meshpb.RecordingOrder] // by egress ID
	// separateFiles holds the files that the recording's record does not, by egress ID and version.
	separateFiles *store.Table[*meshpb.RecordingFile]
	// lateFiles completes the entries of a record's file_results, by lateFileID.
	lateFiles *store.Table[*livekit.FileInfo]
	leftovers *store.Table[*meshpb.Recording] // ended recordings with leftover chunks, by egress ID
	attempts  *store.Table[*meshpb.Recording] // takeovers and salvages in progress, by egress ID and node
}

// The prefixes of the tables whose usage is checked against a reserve.
const recordingsPrefix, commandsPrefix = "egress/", "egress.order/"

func openTables(s *store.Store, c config.Config) tables {
	t := tables{
		recordings: store.NewTable(s, store.Kind{
			Name: "recordings", Prefix: "egress/", MaxEntries: maxRecordings, MaxBytes: 128 << 20, Life: activeTTL,
		}, func(rec *meshpb.Recording) []string { return labels(rec, c.Current().Scopes) }),
		commands: store.NewTable[*meshpb.RecordingOrder](s, store.Kind{
			Name: "recording commands", Prefix: "egress.order/", MaxEntries: maxRecordings, MaxBytes: 16 << 20, Life: endedTTL,
		}, nil),
		separateFiles: store.NewTable[*meshpb.RecordingFile](s, store.Kind{
			Name: "further recording files", Prefix: "egress.part/", MaxEntries: maxInterrupted, MaxBytes: 16 << 20,
			Life: activeTTL,
		}, nil),
		lateFiles: store.NewTable[*livekit.FileInfo](s, store.Kind{
			Name: "late recording files", Prefix: "egress.file/", MaxEntries: maxInterrupted, MaxBytes: 8 << 20, Life: activeTTL,
		}, nil),
		leftovers: store.NewTable[*meshpb.Recording](s, store.Kind{
			Name: "recordings with leftover chunks", Prefix: "egress.left/", MaxEntries: maxInterrupted, MaxBytes: 24 << 20, Life: leftoverTTL,
		}, nil),
		attempts: store.NewTable[*meshpb.Recording](s, store.Kind{
			Name: "recording takeovers", Prefix: "egress.attempt/", MaxEntries: maxInterrupted, MaxBytes: 4 << 20, Life: endedTTL,
		}, nil),
	}
	c.OnReload(t.recordings.Relabel)
	return t
}

// Labels by which recordings are indexed.
const (
	activeLabel = "active" // the recording has not ended
	finalLabel  = "final"  // the recording ended after a takeover
)

func finisherLabel(node string) string   { return "finisher/" + node } // the node that ended a recording
func ownerLabel(node string) string      { return "owner/" + node }    // active recordings only
func roomLabel(room string) string       { return "room/" + room }
func activeRoomLabel(room string) string { return "active/" + room }
func scopeLabel(scope string) string     { return "scope/" + scope } // recordings that have not been stopped

// requestLabel is the same for the recordings of one room instance whose requests are equal, whether or not they have
// ended and lost their secrets.
func requestLabel(info *livekit.EgressInfo) string {
	request := redacted(&livekit.EgressInfo{RoomId: info.RoomId, Request: info.Request})
	encoded, _ := proto.MarshalOptions{Deterministic: true}.Marshal(request) // it has been decoded or encoded before
	return "request/" + digest(encoded)
}

func labels(rec *meshpb.Recording, scopes config.Scopes) []string {
	info := infoOf(rec)
	if info == nil {
		return nil
	}
	out := []string{roomLabel(info.RoomName), requestLabel(info)}
	switch {
	case !ended(info):
		out = append(out, activeLabel, activeRoomLabel(info.RoomName), ownerLabel(rec.Node))
		if scope := scopes.OfRoom(info.RoomName); scope != nil && info.Status < livekit.EgressStatus_EGRESS_ENDING {
			out = append(out, scopeLabel(scope.Name))
		}
		return out
	case rec.Term > 0:
		out = append(out, finalLabel)
	}
	return append(out, finisherLabel(rec.Node))
}

func lateFileID(id, node string, file int) string { return id + "/" + node + chunkSetName("", file) }

// results returns the finished files of a recording.
func (t tables) results(rec *meshpb.Recording, info *livekit.EgressInfo) results {
	var separate []*meshpb.RecordingFile
	for _, row := range t.separateFiles.List(info.EgressId + "/") {
		separate = append(separate, row.Value)
	}
	return resultsOf(rec, info, separate)
}

// describe is like infoOf, but also fills in the files that previous owners finished after a takeover.
func (t tables) describe(rec *meshpb.Recording) *livekit.EgressInfo {
	info := infoOf(rec)
	if info != nil {
		info.FileResults = t.withLateFiles(info)
	}
	return info
}

// withLateFiles returns a recording's files, including those that previous owners finished after a takeover.
func (t tables) withLateFiles(info *livekit.EgressInfo) []*livekit.FileInfo {
	files := slices.Clone(info.FileResults)
	for i, f := range files {
		if f.Filename != "" {
			continue
		}
		for _, late := range t.lateFiles.List(info.EgressId + "/") {
			if late.Value.StartedAt == f.StartedAt && files[i].Filename == "" {
				files[i] = late.Value
			}
		}
	}
	return files
}

// get returns a recording's record and its decoded info. info is nil if the recording is unknown.
func (t tables) get(id string) (rec *meshpb.Recording, info *livekit.EgressInfo) {
	rec, _ = t.recordings.Get(id)
	return rec, t.describe(rec)
}

// put stores rec. rec.Info must hold the encoded form of info.
func (t tables) put(rec *meshpb.Recording, info *livekit.EgressInfo) error {
	if ended(info) {
		return t.recordings.PutFor(info.EgressId, rec, endedTTL)
	}
	return t.recordings.Put(info.EgressId, rec)
}

// lastCommand returns the latest command for a recording, or nil if there is none.
func (t tables) lastCommand(id string) *meshpb.RecordingOrder {
	o, _ := t.commands.Get(id)
	return o
}
