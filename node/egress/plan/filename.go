package plan

import (
	"cmp"
	"path"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"maille/proto/livekit"
)

// FirstTrack holds a recording's first track and its publisher, which are used in the file name.
type FirstTrack struct {
	Info  *livekit.TrackInfo
	Owner string
}

// extensions lists the file extensions that are replaced if the recording ends up in a different format.
var extensions = []string{".mp4", ".webm", ".ogg", ".mp3", ".mkv"}

// FileName expands LiveKit's placeholders in a recording's path and appends the extension of its format. User-supplied
// values, such as the room name, cannot add path components.
func (p *Plan) FileName(info *livekit.EgressInfo, first *FirstTrack, startedAt time.Time, extension string) string {
	name := p.Path
	if name == "" || strings.HasSuffix(name, "/") {
		switch {
		case p.Composite():
			name += "{room_name}-{time}"
		case p.Identity != "":
			name += "{room_name}-{publisher_identity}-{time}"
		default:
			name += "{track_id}-{time}"
		}
	}
	name, _ = cutExtension(p.Expand(name, info, first, startedAt))
	parts := strings.Split(name+"."+extension, "/")
	for i, part := range parts {
		if parts[i] = shorten(part); reservedName(parts[i]) {
			parts[i] = "_" + parts[i]
		}
	}
	return strings.Join(parts, "/")
}

// Expand replaces LiveKit's placeholders in name with their values.
func (p *Plan) Expand(name string, info *livekit.EgressInfo, first *FirstTrack, startedAt time.Time) string {
	startedAt = startedAt.UTC()
	separators := strings.NewReplacer("/", "_", "\\", "_", "\x00", "_")
	sanitize := func(s string) string {
		if s == "." || s == ".." || reservedName(s) {
			return strings.Repeat("_", len(s))
		}
		return separators.Replace(s)
	}
	if first == nil {
		first = &FirstTrack{Info: new(livekit.TrackInfo)}
	}
	return strings.NewReplacer(
		"{room_name}", sanitize(info.RoomName), "{room_id}", info.RoomId,
		"{publisher_identity}", sanitize(cmp.Or(p.Identity, first.Owner)), "{track_id}", sanitize(max(p.VideoTrack, p.AudioTrack)),
		"{track_type}", strings.ToLower(first.Info.Type.String()), "{track_source}", strings.ToLower(first.Info.Source.String()),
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
