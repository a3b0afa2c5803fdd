package egress

import (
	"cmp"
	"path"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"maille/node/egress/file"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

// firstTrack holds a recording's first track and its publisher, which are used in the file name.
type firstTrack struct {
	info  *livekit.TrackInfo
	owner string
}

// extensions lists the file extensions that are replaced if the recording ends up in a different format.
var extensions = []string{".mp4", ".webm", ".ogg", ".mp3", ".mkv"}

// nameTime returns the value of the time placeholders in the name of the job's file. For the first file it is the time of
// the request, so that the name is known from the start.
func (j *job) nameTime() time.Time {
	if j.file == 0 && j.record.AskedNs > 0 {
		return time.Unix(0, j.record.AskedNs)
	}
	return time.Unix(0, j.record.OriginNs)
}

// nameFile stores the expected name of the job's file in its record. The name follows the tracks that are published until
// the recording is announced as active.
func (j *job) nameFile() {
	announced := j.info.Status != livekit.EgressStatus_EGRESS_STARTING && !j.record.Unannounced
	if !j.plan.file || announced && j.record.FileName != "" || j.file > 0 && j.record.OriginNs == 0 {
		return
	}
	extension, tracks := format(j.plan), j.tracks()
	if _, converted := j.plan.converts(tracks); !converted {
		extension = string(file.KindFor(j.plan.kind(), tracks))
	}
	j.record.FileName = j.store.Name(j.storedName(fileName(j.plan, j.info, j.first(), j.nameTime(), extension)))
}

// showFileName adds the expected name of the unfinished file to a copy of a recording's info. The stored info must not
// have it: every release takes a name there to mean that the file exists and its chunks can be deleted.
func showFileName(rec *meshpb.Recording, info *livekit.EgressInfo) {
	if rec.FileName == "" || ended(info) {
		return
	}
	if rec.OriginNs == 0 || len(info.FileResults) == 0 {
		info.FileResults = append(info.FileResults, new(livekit.FileInfo))
	}
	f := info.FileResults[len(info.FileResults)-1]
	f.Filename = cmp.Or(f.Filename, rec.FileName)
	if info.Result == nil && len(info.StreamResults)+len(info.SegmentResults)+len(info.ImageResults) == 0 {
		info.Result = &livekit.EgressInfo_File{File: f} // for legacy clients
	}
}

// fileName expands LiveKit's placeholders in a recording's path and appends the extension of its format. User-supplied
// values, such as the room name, cannot add path components.
func fileName(p *plan, info *livekit.EgressInfo, first *firstTrack, startedAt time.Time, extension string) string {
	name := p.path
	if name == "" || strings.HasSuffix(name, "/") {
		switch {
		case p.composite():
			name += "{room_name}-{time}"
		case p.identity != "":
			name += "{room_name}-{publisher_identity}-{time}"
		default:
			name += "{track_id}-{time}"
		}
	}
	name, _ = cutExtension(expandPlaceholders(name, p, info, first, startedAt))
	parts := strings.Split(name+"."+extension, "/")
	for i, part := range parts {
		if parts[i] = shorten(part); reservedName(parts[i]) {
			parts[i] = "_" + parts[i]
		}
	}
	return strings.Join(parts, "/")
}

// expandPlaceholders replaces LiveKit's placeholders in name with their values.
func expandPlaceholders(name string, p *plan, info *livekit.EgressInfo, first *firstTrack, startedAt time.Time) string {
	startedAt = startedAt.UTC()
	separators := strings.NewReplacer("/", "_", "\\", "_", "\x00", "_")
	sanitize := func(s string) string {
		if s == "." || s == ".." || reservedName(s) {
			return strings.Repeat("_", len(s))
		}
		return separators.Replace(s)
	}
	if first == nil {
		first = &firstTrack{info: new(livekit.TrackInfo)}
	}
	return strings.NewReplacer(
		"{room_name}", sanitize(info.RoomName), "{room_id}", info.RoomId,
		"{publisher_identity}", sanitize(cmp.Or(p.identity, first.owner)), "{track_id}", sanitize(max(p.video, p.audio)),
		"{track_type}", strings.ToLower(first.info.Type.String()), "{track_source}", strings.ToLower(first.info.Source.String()),
		"{time}", startedAt.Format("2006-01-02T150405"), "{utc}", startedAt.Format("20060102150405"),
	).Replace(name)
}

// cutExtension splits off the extension of name if it is one of the known recording extensions.
func cutExtension(name string) (base, extension string) {
	if extension = path.Ext(name); slices.Contains(extensions, strings.ToLower(extension)) {
		return strings.TrimSuffix(name, extension), extension
	}
	return name, ""
}

// maxComponentLen is the maximum length of a path component in bytes. File systems allow 255, and 4 are reserved for
// the number that disambiguates files with the same name.
const maxComponentLen = 251

// shorten trims the start of a path component that is too long. It keeps the end, which holds the time and the
// participant identity.
func shorten(part string) string {
	if len(part) <= maxComponentLen {
		return part
	}
	part = part[len(part)-maxComponentLen:]
	for !utf8.RuneStart(part[0]) {
		part = part[1:]
	}
	return part
}
