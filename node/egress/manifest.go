package egress

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"path"
	"slices"
	"strings"
	"time"

	"maille/node/egress/cast"
	"maille/node/egress/storage"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

// manifest lists what a recording has stored, under the JSON names that LiveKit Egress uses. Times are in Unix
// nanoseconds, except for those of images.
type manifest struct {
	EgressID     string             `json:"egress_id"`
	RoomID       string             `json:"room_id,omitempty"`
	RoomName     string             `json:"room_name,omitempty"`
	StartedAt    int64              `json:"started_at,omitempty"`
	EndedAt      int64              `json:"ended_at,omitempty"`
	Publisher    string             `json:"publisher_identity,omitempty"`
	TrackID      string             `json:"track_id,omitempty"`
	TrackKind    string             `json:"track_kind,omitempty"`
	TrackSource  string             `json:"track_source,omitempty"`
	AudioTrackID string             `json:"audio_track_id,omitempty"`
	VideoTrackID string             `json:"video_track_id,omitempty"`
	Files        []manifestFile     `json:"files,omitempty"`
	Missing      []manifestGap      `json:"missing_media,omitempty"`
	Playlists    []manifestPlaylist `json:"playlists,omitempty"`
	Images       []manifestFile     `json:"images,omitempty"`
}

type manifestFile struct {
	Filename  string    `json:"filename"`
	Timestamp time.Time `json:"timestamp,omitzero"`
	Location  string    `json:"location"`
}

// manifestGap is a part of the recording that no file holds.
type manifestGap struct {
	StartedAt int64 `json:"started_at"`
	EndedAt   int64 `json:"ended_at"`
}

// setFiles replaces what the manifest says about a recording's files.
func (m *manifest) setFiles(rec *meshpb.Recording, info *livekit.EgressInfo, files results) {
	m.StartedAt, m.EndedAt, m.Files, m.Missing = info.StartedAt, info.EndedAt, nil, nil
	for _, f := range slices.SortedStableFunc(slices.Values(files), byStart) {
		m.Files = append(m.Files, manifestFile{Filename: f.Filename, Location: f.Location})
	}
	for _, gap := range files.missing(rec, info) {
		m.Missing = append(m.Missing, manifestGap{info.StartedAt + int64(gap.From), info.StartedAt + int64(gap.To)})
	}
}

func (m *manifest) encode() ([]byte, error) {
	var text bytes.Buffer
	encoder := json.NewEncoder(&text)
	encoder.SetEscapeHTML(false)
	err := encoder.Encode(m)
	return text.Bytes(), err
}

type manifestPlaylist struct {
	Location string         `json:"location"`
	Segments []manifestFile `json:"segments,omitempty"`
}

// manifestTimeout limits how long an unavailable storage can delay the end of a recording whose media is already stored.
const manifestTimeout = 10 * time.Second

// writeManifest stores the manifest next to each output that asks for one, and reports the first location. A failure is
// only logged.
func (j *job) writeManifest(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, manifestTimeout)
	defer cancel()
	j.describe() // the live outputs may have finished since the last update
	text, err := j.manifest().encode()
	if err != nil {
		j.log.Warn("failed to encode the manifest of a recording", "err", err)
		return
	}
	for _, to := range j.manifestDirectories() {
		location, err := j.storeManifest(ctx, to, text)
		if err != nil {
			j.log.Warn("failed to store the manifest of a recording", "err", err)
			continue
		}
		j.info.ManifestLocation = cmp.Or(j.info.ManifestLocation, location)
	}
}

// outputDirectory is the directory of an output within its storage.
type outputDirectory struct {
	s3   *livekit.S3Upload // nil for the local disk
	path string
}

func (j *job) manifestDirectories() (out []outputDirectory) {
	add := func(disabled bool, s3 *livekit.S3Upload, name string) {
		if dir := (outputDirectory{s3, path.Dir(name)}); !disabled && !slices.Contains(out, dir) {
			out = append(out, dir)
		}
	}
	p := j.plan
	add(!p.File || p.NoManifest, p.S3, j.manifestNeighbour(j.record, j.info))
	for i, s := range p.Live.Segments[:min(len(p.Live.Segments), len(j.info.SegmentResults))] {
		add(s.DisableManifest, s.S3, j.info.SegmentResults[i].PlaylistName)
	}
	for i, image := range p.Live.Images[:min(len(p.Live.Images), len(j.info.ImageResults))] {
		add(image.DisableManifest, image.S3, j.info.ImageResults[i].FilenamePrefix)
	}
	return out
}

// manifestNeighbour returns a name in the directory of the job's file.
func (j *job) manifestNeighbour(rec *meshpb.Recording, info *livekit.EgressInfo) string {
	return j.plan.FileName(info, j.roomState.firstTrack(), j.nameTime(rec, rec.OriginNs), "json")
}

var errNoUpdate = errors.New("the manifest is missing or up to date")

// updateManifest corrects the manifest next to the file, if this node can read it. It may lack a late file, or come
// from a node that had lost the recording.
func (f *finisher) updateManifest(ctx context.Context) {
	if f.plan.NoManifest {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, manifestTimeout)
	defer cancel()
	files, err := f.openOutput(f.plan.S3)
	if err == nil {
		defer files.Close()
		name := path.Join(path.Dir(f.manifestNeighbour(f.rec, f.info)), f.info.EgressId+".json")
		_, err = files.Update(ctx, name, func(current []byte, _ bool) ([]byte, error) {
			var m manifest
			if json.Unmarshal(current, &m) != nil {
				return nil, errNoUpdate
			}
			m.setFiles(f.rec, f.info, f.known())
			text, err := m.encode()
			if bytes.Equal(text, current) {
				return nil, errNoUpdate
			}
			return text, err
		})
	}
	if err != nil && !errors.Is(err, errNoUpdate) {
		f.log.Warn("failed to update the manifest of a recording", "err", err)
	}
}

// outputStorage is the storage of an output.
type outputStorage interface {
	cast.SharedFiles
	Location(name string) string
	Close() error
}

// openOutput opens the storage of an output that has ended. s3 is nil for the local disk.
func (j *job) openOutput(s3 *livekit.S3Upload) (outputStorage, error) {
	if s3 == nil {
		return storage.OpenDirectory(j.directory())
	}
	bucket := j.workspace.bucket(j.plan, "", 0, j.unit, func(error) {})
	bucket.To = s3
	return storage.OpenS3(bucket)
}

func (j *job) storeManifest(ctx context.Context, to outputDirectory, text []byte) (location string, err error) {
	files, err := j.openOutput(to.s3)
	if err != nil {
		return "", err
	}
	defer files.Close()
	return files.Write(ctx, path.Join(to.path, j.info.EgressId+".json"), text)
}

func (j *job) manifest() *manifest {
	info := j.info
	m := &manifest{EgressID: info.EgressId, RoomID: info.RoomId, RoomName: info.RoomName, Publisher: j.plan.Identity}
	if m.TrackID = info.GetTrack().GetTrackId(); m.TrackID == "" {
		m.AudioTrackID, m.VideoTrackID = j.plan.AudioTrack, j.plan.VideoTrack
	} else if first := j.roomState.firstTrack(); first != nil {
		m.Publisher, m.TrackKind, m.TrackSource = first.Owner, strings.ToLower(first.Info.Type.String()), strings.ToLower(first.Info.Source.String())
	}
	m.setFiles(j.record, info, j.newFinisher().known())
	for _, s := range info.SegmentResults {
		m.Playlists = append(m.Playlists, manifestPlaylist{Location: s.PlaylistLocation})
	}
	if j.live == nil || j.live.Cast == nil {
		return m
	}
	if n := len(m.Playlists); n > 0 {
		m.Playlists[n-1].Segments = j.manifestSegments()
	}
	for _, image := range j.live.StoredImages() {
		m.Images = append(m.Images, manifestFile{image.Name, image.Taken.UTC(), image.Location})
	}
	return m
}

func (j *job) manifestSegments() (out []manifestFile) {
	files, err := j.openOutput(j.plan.Live.Segments[0].S3)
	if err != nil {
		return nil // storeManifest reports it
	}
	defer files.Close()
	for _, name := range j.live.SegmentNames() {
		out = append(out, manifestFile{Filename: name, Location: files.Location(name)})
	}
	return out
}
