package egress

import (
	"cmp"
	"context"
	"net"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"maille/node/egress/cast"
	"maille/node/egress/footage"
	"maille/node/egress/plan"
	"maille/node/egress/storage"
	"maille/node/util/redact"
	"maille/proto/livekit"
)

// broadcast manages the live outputs of a recording: streams, HLS segments and images.
type broadcast struct {
	*cast.Cast
	dir string
	// composition encodes the live output. If shared is set, it also produces the recording's file.
	composition *composition
	shared      bool
	stores      []interface{ Close() error }
	// previous holds the stream results of the node that ran the recording before a failover.
	previous []*livekit.StreamInfo
	term     atomic.Uint32 // copy of the record's term
}

// newBroadcast creates j.live, and returns the configuration of its Cast with the HLS output, if there is one.
func (j *job) newBroadcast(ctx context.Context) (cfg cast.Config, err error) {
	b := &broadcast{previous: j.info.StreamResults}
	if b.dir, err = os.MkdirTemp(j.workspace.temp(), "live-*"); err != nil {
		return cfg, err
	}
	b.term.Store(j.record.Term)
	j.live = b
	video := j.plan.VideoOptions()
	cfg = cast.Config{
		Unit: j.unit, Dir: b.dir, From: j.resumed, Clock: func(at time.Duration) time.Time { return time.Unix(0, j.origin.Load()).Add(at) },
		Audio: !j.plan.VideoOnly, Video: !j.plan.AudioOnly, Dial: j.env.deps.Net.DialContext, Log: j.log,
		TookOver: j.resumes,
		Resolve:  net.DefaultResolver.LookupHost, Destinations: j.env.deps.Destinations, Faults: j.env.deps.Faults,
		Encoding: cast.Encoding{Width: video.Width, Height: video.Height, FPS: video.FPS, VideoBitrate: video.Bitrate},
	}
	if audio := j.plan.AudioOptions(); audio != nil {
		cfg.Encoding.AudioBitrate, cfg.Encoding.SampleRate = audio.LiveBitrate, audio.Rate
	}
	if j.record.AskedNs == 0 {
		j.record.AskedNs = j.clock.Now().UnixNano()
	}
	id, self := j.info.EgressId, j.env.cluster.Self()
	for _, s := range j.plan.Live.Segments {
		n := cast.Name(j.liveName(s.FilenamePrefix), j.liveName(s.PlaylistName), j.liveName(s.LivePlaylistName), j.liveName(defaultLiveName))
		cfg.Segments = &cast.Segments{
			Prefix: n.Prefix, Playlist: n.Playlist, Live: n.Live, Stamped: s.FilenameSuffix == livekit.SegmentedFileSuffix_TIMESTAMP,
			Length: s.Length(),
			Writer: func() cast.Writer { return cast.Writer{Egress: id, Term: b.term.Load(), Node: self} },
			Before: j.info.SegmentResults,
		}
		cfg.Segments.Files, err = b.files(ctx, j, s.S3, n.Playlist)
	}
	return cfg, err
}

// defaultLiveName names segments and images if the request does not.
const defaultLiveName = "{room_name}-{time}"

// liveName expands the placeholders in the name of a playlist, a segment or an image.
func (j *job) liveName(name string) string {
	return j.plan.Expand(name, j.info, j.roomState.firstTrack(), time.Unix(0, j.record.AskedNs))
}

// openPlaylists prepares to end the HLS playlists of a recording that has ended on a failed node. Players would
// otherwise wait for more segments forever.
func (j *job) openPlaylists(ctx context.Context) {
	if len(j.plan.Live.Segments) == 0 || j.record.OriginNs == 0 {
		return
	}
	cfg, err := j.newBroadcast(ctx)
	if err != nil {
		j.log.Warn("cannot end the HLS playlists of a failed node", "err", err)
		return
	}
	j.live.Cast = cast.New(cfg)
}

// broadcast starts the live outputs. It also starts an encoder for them, unless they share the encoder that produces
// the file.
func (j *job) broadcast(ctx context.Context) error {
	cfg, err := j.newBroadcast(ctx)
	if err != nil {
		return err
	}
	b := j.live
	cfg.Streams = j.streams()
	for n, i := range j.plan.Live.Images {
		out := cast.Images{
			Prefix: j.liveName(cmp.Or(i.FilenamePrefix, defaultLiveName)), Interval: i.Interval(),
			Suffix: i.FilenameSuffix,
		}
		out.Width, out.Height = plan.ImageSize(i.ImageOutput, cfg.Encoding.Width, cfg.Encoding.Height)
		if n < len(j.info.ImageResults) {
			out.Before = int(j.info.ImageResults[n].ImageCount)
		}
		if out.Files, err = b.files(ctx, j, i.S3, out.Prefix); err != nil {
			return err
		}
		cfg.Images = append(cfg.Images, out)
	}
	b.Cast = cast.New(cfg)
	if !j.plan.Live.Composed() {
		j.audioSink.Store(b.Cast)
		return nil
	}
	if b.shared = j.plan.File && j.plan.Composite() && j.term == 0; b.shared {
		return nil
	}
	fromNow := footage.Empty(j.store, j.log).Whole(j.fromStart())
	output := encoding{live: j.recorder, to: b.Cast, from: j.resumed}
	b.composition, err = j.encode(context.Background(), fromNow, output)
	return err
}

// files opens the storage that a segment or image output writes to.
func (b *broadcast) files(ctx context.Context, j *job, s3 *livekit.S3Upload, name string) (cast.SharedFiles, error) {
	if s3 == nil {
		f, err := storage.OpenDirectory(j.directory())
		if err != nil {
			return nil, dirError(err)
		}
		b.stores = append(b.stores, f)
		return f, nil
	}
	ctx, cancel := context.WithTimeout(ctx, bucketCheckTimeout)
	defer cancel()
	to := j.workspace.bucket(j.plan, "", 0, j.unit, j.setStorageErr)
	to.To, to.Dir = s3, filepath.Dir(name)
	f, err := storage.OpenFiles(ctx, to)
	if err != nil {
		return nil, destinationError(err)
	}
	b.stores = append(b.stores, f)
	return f, nil
}

// streams returns the URLs that the recording should currently be streamed to.
func (j *job) streams() []string {
	if o := j.registry.lastCommand(j.info.EgressId); o.GetOtherStreams() {
		return o.Streams
	}
	if s := j.plan.Live.Socket; s != "" {
		return []string{s}
	}
	return j.plan.Live.URLs
}

// onAudio passes an Opus packet from the recorder to the WebSocket output.
func (j *job) onAudio(at time.Duration, opus []byte) {
	if l := j.audioSink.Load(); l != nil {
		l.WriteOpus(at, opus)
	}
}

// handOver disconnects the streams, and makes close leave the playlists open for the next node.
func (b *broadcast) handOver() {
	if b != nil && b.Cast != nil {
		b.HandOver()
	}
}

// incomplete says what the HLS output lacks once it is closed. It returns "" if it lacks nothing.
func (b *broadcast) incomplete() string {
	if b == nil || b.Cast == nil {
		return ""
	}
	r := b.Results().Segments
	if r.Err != nil {
		return r.Err.Error()
	}
	return r.Incomplete
}

// close stops the live outputs. It first waits for the encoder to finish, unless ctx is done.
func (b *broadcast) close(ctx context.Context) (err error) {
	if b == nil {
		return nil
	}
	if c := b.composition; c != nil {
		select {
		case <-c.done:
			err = c.err
		case <-ctx.Done():
		}
		if !b.shared {
			c.close()
		}
	}
	if b.Cast != nil {
		err = cmp.Or(err, b.Cast.Close(ctx), b.Results().Err())
	}
	for _, s := range b.stores {
		_ = s.Close()
	}
	_ = os.RemoveAll(b.dir)
	return err
}

// describe writes the current results of the live outputs into info, and takes note of the record's term.
func (b *broadcast) describe(info *livekit.EgressInfo, term uint32) {
	if b == nil || b.Cast == nil {
		return
	}
	b.term.Store(term)
	r := b.Results()
	unmatched := slices.Clone(r.Streams) // several streams can have the same redacted URL
	for _, old := range b.previous {
		i := slices.IndexFunc(unmatched, func(s *livekit.StreamInfo) bool { return s != nil && s.Url == redact.URL(old.Url) })
		switch {
		case i >= 0:
			unmatched[i] = nil
			r.Streams[i].StartedAt, r.Streams[i].Retries = cmp.Or(old.StartedAt, r.Streams[i].StartedAt), r.Streams[i].Retries+old.Retries
		default:
			r.Streams = append(r.Streams, old)
		}
	}
	if info.StreamResults, info.SegmentResults = r.Streams, r.Segments.Playlists; len(r.Images) > 0 {
		info.ImageResults = r.Images
	}
	switch { // for legacy clients
	case len(info.FileResults)+len(info.ImageResults) > 0:
	case len(info.SegmentResults) == 0:
		info.Result = &livekit.EgressInfo_Stream{Stream: &livekit.StreamInfoList{Info: info.StreamResults}}
	case len(info.StreamResults) == 0:
		info.Result = &livekit.EgressInfo_Segments{Segments: info.SegmentResults[0]}
	}
}
