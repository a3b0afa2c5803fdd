package record

import (
	"cmp"
	"path"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"maille/proto/livekit"
)

// firstTrack is the first track of a recording, and whose it was, for the name of the file.
type firstTrack struct {
	info  *livekit.TrackInfo
	owner string
}

// extensions are those that a filepath may end with although the file becomes another kind.
var extensions = []string{".mp4", ".webm", ".ogg", ".mp3", ".mkv"}

// fileName fills in LiveKit's placeholders in the path of a recording, and gives it the extension of
// its format. What users chose, such as the room's name, stays one part of the path.
func fileName(p *plan, info *livekit.EgressInfo, first *firstTrack, began time.Time, extension string) string {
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
	name, _ = cutExtension(fill(name, p, info, first, began))
	parts := strings.Split(name+"."+extension, "/")
	for i, part := range parts {
		parts[i] = shorten(part)
	}
	return strings.Join(parts, "/")
}

// fill puts in what LiveKit's placeholders stand for.
func fill(name string, p *plan, info *livekit.EgressInfo, first *firstTrack, began time.Time) string {
	began = began.UTC()
	separators := strings.NewReplacer("/", "_", "\\", "_", "\x00", "_")
	part := func(s string) string {
		if s == "." || s == ".." {
			return strings.Repeat("_", len(s))
		}
		return separators.Replace(s)
	}
	if first == nil {
		first = &firstTrack{info: new(livekit.TrackInfo)}
	}
	return strings.NewReplacer(
		"{room_name}", part(info.RoomName), "{room_id}", info.RoomId,
		"{publisher_identity}", part(cmp.Or(p.identity, first.owner)), "{track_id}", max(p.video, p.audio),
		"{track_type}", strings.ToLower(first.info.Type.String()), "{track_source}", strings.ToLower(first.info.Source.String()),
		"{time}", began.Format("2006-01-02T150405"), "{utc}", began.Format("20060102150405"),
	).Replace(name)
}

// cutExtension splits off an extension of recordings.
func cutExtension(name string) (base, extension string) {
	if extension = path.Ext(name); slices.Contains(extensions, strings.ToLower(extension)) {
		return strings.TrimSuffix(name, extension), extension
	}
	return name, ""
}

// longestPart is how many bytes a part of a path may have: file systems take 255, of which a number may need 4 that
// tells files of one name apart.
const longestPart = 251

// shorten leaves out the beginning of a part that is too long: the time, and who it is, are at its end.
func shorten(part string) string {
	if len(part) <= longestPart {
		return part
	}
	part = part[len(part)-longestPart:]
	for !utf8.RuneStart(part[0]) {
		part = part[1:]
	}
	return part
}
