package plan

import (
	"net/url"
	"path"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"maille/node/api"
	"maille/node/egress/storage"
	"maille/proto/livekit"
)

const (
	// maxRequestSize limits a request, which every node stores. An ordinary one has less than 1 KiB, and an S3 session
	// token adds up to 4 KiB to each output.
	maxRequestSize = 64 << 10
	// maxPathLen is the limit of an S3 object key, in bytes.
	maxPathLen = 1024
	// maxPrefixLen limits each component of the name of a segment, playlist or image on the local disk, in bytes. It
	// leaves room for the suffixes within the 255 bytes that file systems allow.
	maxPrefixLen = 220
	// maxLayoutLen limits the name of a layout, in bytes. The longest known one has 20.
	maxLayoutLen = 256
	// maxURLLen limits the URL of a stream, in bytes. Signed URLs of streaming platforms have several hundred.
	maxURLLen = 2048
)

// Check validates the request of a new recording. It is stricter than Parse, which must also accept the stored
// recordings that an earlier release has started.
func Check(info *livekit.EgressInfo) error {
	if size := proto.Size(info); size > maxRequestSize {
		return status.Errorf(codes.ResourceExhausted, "the request has %d bytes, and the limit is %d", size, maxRequestSize)
	}
	if err := api.CheckImplemented(info); err != nil { // an automatic recording has not passed through the API
		return err
	}
	p, err := Parse(info)
	switch {
	case err != nil:
		return err
	case p.AudioOnly && p.VideoOnly:
		return invalid("audio_only and video_only are mutually exclusive")
	case p.AudioOnly && len(p.Live.Images) > 0:
		return invalid("an audio-only recording cannot have image outputs")
	}
	errs := []error{checkImageNames(p.Live.Images), checkURLLengths(p.Live.URLs), checkPath(p.Path, p.S3 == nil, maxPathLen), checkS3(p.S3)}
	for _, s := range p.Live.Segments {
		errs = append(errs, checkS3(s.S3))
		for _, name := range []string{s.FilenamePrefix, s.PlaylistName, s.LivePlaylistName} {
			if strings.ContainsFunc(name, unicode.IsControl) { // RFC 8216 section 4.1
				return invalid("file name %q contains a control character, which would break the playlist", name)
			}
			errs = append(errs, checkPath(name, s.S3 == nil, maxPrefixLen))
		}
	}
	for _, i := range p.Live.Images {
		errs = append(errs, checkPath(i.FilenamePrefix, i.S3 == nil, maxPrefixLen), checkS3(i.S3))
	}
	for _, err := range errs {
		if err != nil {
			return err
		}
	}
	return nil
}

// checkS3 rejects malformed tags, and an endpoint whose port cannot exist, which a recording would take for an
// outage.
func checkS3(s3 *livekit.S3Upload) error {
	if _, _, err := storage.ParseTags(s3.GetTagging()); err != nil {
		return invalid("%v", err)
	}
	endpoint := s3.GetEndpoint()
	if !strings.Contains(endpoint, "://") {
		endpoint = "//" + endpoint
	}
	if u, err := url.Parse(endpoint); err == nil && u.Port() != "" {
		if port, err := strconv.ParseUint(u.Port(), 10, 16); err != nil || port == 0 {
			return invalid("the port in s3.endpoint must be between 1 and 65535")
		}
	}
	return nil
}

// checkImageNames rejects image outputs that would overwrite each other's files with different images.
func checkImageNames(images []Images) error {
	for n, a := range images {
		if slices.ContainsFunc(images[:n], func(b Images) bool {
			same := a.Width == b.Width && a.Height == b.Height && a.CaptureInterval == b.CaptureInterval
			return !same && a.FilenamePrefix == b.FilenamePrefix && a.FilenameSuffix == b.FilenameSuffix && proto.Equal(a.S3, b.S3)
		}) {
			return invalid("two image_outputs would write the same files; give each its own filename_prefix")
		}
	}
	return nil
}

// ShortLayout truncates the name of a layout to the size that is stored.
func ShortLayout(layout string) string {
	return strings.ToValidUTF8(layout[:min(len(layout), maxLayoutLen)], "")
}

// checkPath validates a file name from a request. componentLimit applies only if the file is stored locally.
func checkPath(name string, local bool, componentLimit int) error {
	if len(name) > maxPathLen {
		return invalid("a file name has %d bytes, and the limit is %d", len(name), maxPathLen)
	}
	if strings.ContainsRune(name, 0) {
		return invalid("file name %q contains the control character NUL", name)
	}
	for part := range strings.SplitSeq(path.Clean(name), "/") {
		if reservedName(part) {
			return invalid("file name %q uses the reserved name %s", name, part)
		}
		if local && len(part) > componentLimit {
			return invalid("a component of a file name has %d bytes, and the limit is %d", len(part), componentLimit)
		}
	}
	return nil
}

// reservedName reports whether a path component names one of the directories that hold other recordings' working files.
func reservedName(part string) bool {
	return strings.EqualFold(part, ".unfinished") || strings.EqualFold(part, ".temporary")
}
