package plan

import (
	"cmp"
	"path/filepath"
	"strings"
	"time"

	"maille/node/egress/cast"
	"maille/proto/livekit"
)

// Outputs lists the live outputs of a recording.
type Outputs struct {
	Socket   string // WebSocket URL for a single track's audio
	stream   bool   // whether streams are enabled; URLs can be added later
	URLs     []string
	Segments []Segments
	Images   []Images
}

// The default segment duration and image capture interval, in seconds. They match LiveKit's server.
const defaultSegmentSeconds, defaultImageIntervalSeconds = 4, 10

// Segments is an HLS output.
type Segments struct {
	*livekit.SegmentedFileOutput
	S3 *livekit.S3Upload // nil for the local disk
}

// Length returns the duration of a segment.
func (s Segments) Length() time.Duration {
	return time.Duration(cmp.Or(s.SegmentDuration, defaultSegmentSeconds)) * time.Second
}

// Images is an output of still images.
type Images struct {
	*livekit.ImageOutput
	S3 *livekit.S3Upload // nil for the local disk
}

// Interval returns the time between two images.
func (i Images) Interval() time.Duration {
	return time.Duration(cmp.Or(i.CaptureInterval, defaultImageIntervalSeconds)) * time.Second
}

// Any reports whether there is a live output.
func (o *Outputs) Any() bool { return o.Socket != "" || o.Composed() }

// Composed reports whether any live output needs encoded media, as opposed to a single raw track.
func (o *Outputs) Composed() bool { return o.stream || len(o.Segments)+len(o.Images) > 0 }

// maxOutputs limits the number of streams in a recording, and separately the number of image outputs. Each stream needs
// its own connection, and each image output captures its own frames.
const maxOutputs = 10

func (o *Outputs) addStream(s *livekit.StreamOutput) error {
	o.stream = true
	o.URLs = append(o.URLs, s.Urls...)
	return checkStreams(o.URLs)
}

func (o *Outputs) addSegments(s *livekit.SegmentedFileOutput, to *livekit.S3Upload, local bool) error {
	if len(o.Segments) > 0 {
		return invalid("segment_outputs can have only one entry")
	}
	names := cast.Name(s.FilenamePrefix, s.PlaylistName, s.LivePlaylistName, "a")
	if names.Live == names.Playlist {
		return invalid("live_playlist_name and playlist_name must differ")
	}
	if s.SegmentDuration > maxSegmentSeconds {
		return invalid("segment_duration must be at most %d seconds, got %d", maxSegmentSeconds, s.SegmentDuration)
	}
	o.Segments = append(o.Segments, Segments{s, to})
	return checkStorage(to, local, s.FilenamePrefix, s.PlaylistName, s.LivePlaylistName)
}

const (
	// maxSegmentSeconds limits the HLS segment duration, because viewers lag several segments behind.
	maxSegmentSeconds = 60
	// maxImageSize is the maximum width or height of an image, in pixels.
	maxImageSize = 3840
)

func (o *Outputs) addImages(i *livekit.ImageOutput, to *livekit.S3Upload, local bool) error {
	if o.Images = append(o.Images, Images{i, to}); len(o.Images) > maxOutputs {
		return invalid("image_outputs can have at most %d entries", maxOutputs)
	}
	if i.Width < 0 || i.Height < 0 || max(i.Width, i.Height) > maxImageSize {
		return invalid("image width and height must be between 0 and %d pixels, got %dx%d", maxImageSize, i.Width, i.Height)
	}
	return checkStorage(to, local, i.FilenamePrefix)
}

// checkStorage returns an error if an output's destination is invalid. local is true if the destination is the local
// disk.
func checkStorage(s3 *livekit.S3Upload, local bool, paths ...string) error {
	switch {
	case local:
		for _, p := range paths {
			if p != "" && !filepath.IsLocal(strings.TrimLeft(p, "/")) {
				return invalid("filepath %q is outside the recording directory", p)
			}
		}
	case s3.GetBucket() == "":
		return invalid("s3.bucket is missing")
	}
	return nil
}
