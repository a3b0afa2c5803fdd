package egress

import (
	"path/filepath"
	"strings"

	"maille/node/egress/cast"
	"maille/proto/livekit"
)

// outputs lists the live outputs of a recording.
type outputs struct {
	socket   string // WebSocket URL for a single track's audio
	stream   bool   // whether streams are enabled; URLs can be added later
	urls     []string
	segments []segments
	images   []imageOutput
}

type segments struct {
	*livekit.SegmentedFileOutput
	s3 *livekit.S3Upload // nil for the local disk
}

type imageOutput struct {
	*livekit.ImageOutput
	s3 *livekit.S3Upload
}

func (o *outputs) any() bool { return o.socket != "" || o.composed() }

// composed reports whether any live output needs encoded media, as opposed to a single raw track.
func (o *outputs) composed() bool { return o.stream || len(o.segments)+len(o.images) > 0 }

// maxOutputs limits the number of streams in a recording, and separately the number of image outputs. Each stream needs
// its own connection, and each image output captures its own frames.
const maxOutputs = 10

func (o *outputs) addStream(s *livekit.StreamOutput) error {
	o.stream = true
	o.urls = append(o.urls, s.Urls...)
	return checkStreams(o.urls)
}

func checkStreams(urls []string) error {
	if len(urls) > maxOutputs {
		return invalid("a recording can have at most %d streams, got %d", maxOutputs, len(urls))
	}
	for _, u := range urls {
		if err := cast.Check(u); err != nil {
			return invalid("%v", err)
		}
	}
	return nil
}

func (o *outputs) addSegments(s *livekit.SegmentedFileOutput, to *livekit.S3Upload, local bool) error {
	if len(o.segments) > 0 {
		return invalid("segment_outputs can have only one entry")
	}
	names := cast.Name(s.FilenamePrefix, s.PlaylistName, s.LivePlaylistName, "a")
	if names.Live == names.Playlist {
		return invalid("live_playlist_name and playlist_name must differ")
	}
	if s.SegmentDuration > maxSegmentSeconds {
		return invalid("segment_duration must be at most %d seconds, got %d", maxSegmentSeconds, s.SegmentDuration)
	}
	o.segments = append(o.segments, segments{s, to})
	return checkStorage(to, local, s.FilenamePrefix, s.PlaylistName, s.LivePlaylistName)
}

const (
	// maxSegmentSeconds limits the HLS segment duration, because viewers lag several segments behind.
	maxSegmentSeconds = 60
	// maxImageSize is the maximum width or height of an image, in pixels.
	maxImageSize = 3840
)

func (o *outputs) addImages(i *livekit.ImageOutput, to *livekit.S3Upload, local bool) error {
	if o.images = append(o.images, imageOutput{i, to}); len(o.images) > maxOutputs {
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
