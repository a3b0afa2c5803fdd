package file

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/at-wat/ebml-go"
	"github.com/at-wat/ebml-go/webm"

	"maille/node/egress/timeline"
	"maille/relay/codec"
)

// Chunk is a part of a recording, a few seconds long.
type Chunk struct {
	Tracks  []Track
	Samples []Sample // sorted by time
	// End is the time at which the recording ends or the next chunk starts.
	End time.Duration
	Context
}

// Context is what a chunk's samples do not reveal. It is zero in the chunks of v1.3.0 and earlier.
type Context struct {
	// OriginNs is the Unix time of offset 0.
	OriginNs int64 `json:"origin"`
	// Start is the time at which the previous chunk ends, or its writer started.
	Start time.Duration `json:"start"`
	// Idle is when the recorder expected no media, as from a muted track.
	Idle timeline.Spans `json:"idle,omitempty"`
}

// ChunkName returns the name of a writer's nth chunk. writer must not contain "-".
func ChunkName(writer string, n int) string { return fmt.Sprintf("%s-%06d.mkv", writer, n) }

// WriterOf returns the writer in a chunk's name.
func WriterOf(name string) string {
	writer, _, _ := strings.Cut(name, "-")
	return writer
}

// contextTag names the Matroska tag that holds a chunk's Context as JSON.
const contextTag = "MAILLE_CHUNK"

// tags is Matroska's Tags element, with a single tag for the whole file.
type tags struct {
	Tag struct {
		Targets   struct{}
		SimpleTag struct{ TagName, TagString string }
	}
}

// matroska is a whole Matroska file.
type matroska struct {
	Header  webm.EBMLHeader `ebml:"EBML"`
	Segment struct {
		Info    webm.Info      `ebml:"Info"`
		Tracks  webm.Tracks    `ebml:"Tracks"`
		Tags    *tags          `ebml:"Tags,omitempty"`
		Cluster []webm.Cluster `ebml:"Cluster"`
	} `ebml:"Segment"`
}

// clusterSpan limits the duration of a cluster, because block timecodes are 16-bit millisecond offsets.
const clusterSpan = 30 * time.Second

// codecIDs maps codecs to Matroska codec IDs.
var codecIDs = map[codec.Codec]string{
	Notes:      "D_WEBVTT/METADATA",
	codec.Opus: "A_OPUS", codec.VP8: "V_VP8", codec.VP9: "V_VP9", codec.AV1: "V_AV1",
	codec.H264: "V_MPEG4/ISO/AVC", codec.H265: "V_MPEGH/ISO/HEVC",
}

// Write writes the chunk as a Matroska file. It sorts the samples in place.
func (p *Chunk) Write(w io.Writer) error {
	slices.SortStableFunc(p.Samples, func(a, b Sample) int { return cmp.Compare(a.Time, b.Time) })
	m := matroska{Header: header(p.Tracks)}
	m.Segment.Info = info(p.End)
	m.Segment.Tracks = entries(p.Tracks)
	if p.OriginNs != 0 {
		text, err := json.Marshal(p.Context)
		if err != nil {
			return err
		}
		m.Segment.Tags = new(tags)
		m.Segment.Tags.Tag.SimpleTag.TagName, m.Segment.Tags.Tag.SimpleTag.TagString = contextTag, string(text)
	}
	var start time.Duration
	for _, s := range p.Samples {
		clusters := m.Segment.Cluster
		if len(clusters) == 0 || s.Time-start > clusterSpan {
			start = s.Time.Truncate(time.Millisecond)
			clusters = append(clusters, webm.Cluster{Timecode: uint64(start / time.Millisecond)})
		}
		last := &clusters[len(clusters)-1]
		last.SimpleBlock = append(last.SimpleBlock, block(s, start))
		m.Segment.Cluster = clusters
	}
	return ebml.Marshal(&m, w)
}

func block(s Sample, start time.Duration) ebml.Block {
	return ebml.Block{
		TrackNumber: uint64(s.Track), Timecode: int16((s.Time - start) / time.Millisecond), Keyframe: s.Key, Data: [][]byte{s.Data},
	}
}

// header returns the EBML header. The document type is WebM if WebM players support all of the codecs.
func header(tracks []Track) webm.EBMLHeader {
	kind := "webm"
	if slices.ContainsFunc(tracks, func(t Track) bool { return t.Codec == codec.H264 || t.Codec == codec.H265 }) {
		kind = "matroska"
	}
	return webm.EBMLHeader{
		EBMLVersion: 1, EBMLReadVersion: 1, EBMLMaxIDLength: 4, EBMLMaxSizeLength: 8,
		DocType: kind, DocTypeVersion: 4, DocTypeReadVersion: 2,
	}
}

func info(duration time.Duration) webm.Info {
	return webm.Info{
		TimecodeScale: uint64(time.Millisecond), MuxingApp: "maille", WritingApp: "maille",
		Duration: float64(duration) / float64(time.Millisecond),
	}
}

// preRoll is how much audio a decoder must process before a seek position (RFC 7845 section 4.6).
const preRoll = 80 * time.Millisecond

func entries(tracks []Track) (out webm.Tracks) {
	for _, t := range tracks {
		e := webm.TrackEntry{
			Name: t.Name, TrackNumber: uint64(t.Number), TrackUID: t.UID, CodecID: codecIDs[t.Codec], CodecPrivate: t.Private,
		}
		switch {
		case t.Codec == Notes:
			e.TrackType = 0x21
		case t.Video():
			e.TrackType, e.Video = 1, &webm.Video{PixelWidth: uint64(t.Width), PixelHeight: uint64(t.Height)}
		default:
			e.TrackType, e.Audio = 2, &webm.Audio{SamplingFrequency: 48000, Channels: 2}
			e.SeekPreRoll, e.CodecDelay = uint64(preRoll), opusDelay*uint64(time.Second)/48000
		}
		out.TrackEntry = append(out.TrackEntry, e)
	}
	return out
}

// ReadChunk reads a chunk that was written by Write.
func ReadChunk(r io.Reader) (*Chunk, error) {
	var m matroska
	if err := ebml.Unmarshal(r, &m); err != nil {
		return nil, fmt.Errorf("read recording chunk: %w", err)
	}
	if m.Header.DocType == "" { // the parser accepts an empty file, which a power failure can leave
		return nil, errors.New("read recording chunk: no header")
	}
	p := &Chunk{End: time.Duration(m.Segment.Info.Duration * float64(time.Millisecond))}
	if t := m.Segment.Tags; t != nil && t.Tag.SimpleTag.TagName == contextTag {
		if err := json.Unmarshal([]byte(t.Tag.SimpleTag.TagString), &p.Context); err != nil {
			return nil, fmt.Errorf("read recording chunk: %w", err)
		}
	}
	for _, e := range m.Segment.Tracks.TrackEntry {
		t := Track{Number: int(e.TrackNumber), UID: e.TrackUID, Name: e.Name, Private: e.CodecPrivate}
		for c, id := range codecIDs {
			if id == e.CodecID {
				t.Codec = c
			}
		}
		if e.Video != nil {
			t.Width, t.Height = int(e.Video.PixelWidth), int(e.Video.PixelHeight)
		}
		p.Tracks = append(p.Tracks, t)
	}
	for _, c := range m.Segment.Cluster {
		for _, b := range c.SimpleBlock {
			p.Samples = append(p.Samples, Sample{
				Track: int(b.TrackNumber), Time: time.Duration(int64(c.Timecode)+int64(b.Timecode)) * time.Millisecond,
				Key: b.Keyframe, Data: slices.Concat(b.Data...),
			})
		}
	}
	return p, nil
}
