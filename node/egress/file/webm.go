package file

import (
	"bytes"
	"encoding/binary"
	"io"
	"time"

	"github.com/at-wat/ebml-go"
	"github.com/at-wat/ebml-go/webm"
)

// clusterTime is the duration of a cluster, unless a keyframe ends it earlier.
const clusterTime = 5 * time.Second

// webmWriter writes WebM, or Matroska where WebM does not allow the codecs.
type webmWriter struct {
	w            io.Writer
	tracks       []Track
	cluster      webm.Cluster
	clusterStart time.Duration
	written      uint64 // bytes of clusters written
	cues         []webm.CuePoint
	seek         bool // the cluster starts with a keyframe, or the file is audio-only
	index        int  // the track that cue points refer to
}

func newWebM(w io.Writer, tracks []Track) *webmWriter {
	m := &webmWriter{w: w, tracks: tracks, index: tracks[0].Number}
	for _, t := range tracks {
		if t.Video() {
			m.index = t.Number
			break
		}
	}
	return m
}

func (m *webmWriter) add(s Sample) error {
	indexed := s.Track == m.index && s.Key
	full := (s.Time - m.clusterStart).Abs() // a late sample must also be within reach of a 16-bit offset
	if len(m.cluster.SimpleBlock) > 0 && (full >= clusterTime || indexed && m.video()) {
		if err := m.flush(); err != nil {
			return err
		}
	}
	if len(m.cluster.SimpleBlock) == 0 {
		m.clusterStart = s.Time.Truncate(time.Millisecond)
		m.cluster.Timecode = uint64(m.clusterStart / time.Millisecond)
		m.seek = indexed
	}
	m.cluster.SimpleBlock = append(m.cluster.SimpleBlock, block(s, m.clusterStart))
	return nil
}

func (m *webmWriter) video() bool {
	for _, t := range m.tracks {
		if t.Number == m.index {
			return t.Video()
		}
	}
	return false
}

func (m *webmWriter) flush() error {
	if m.seek {
		m.cues = append(m.cues, webm.CuePoint{CueTime: m.cluster.Timecode, CueTrackPositions: []webm.CueTrackPosition{
			{CueTrack: uint64(m.index), CueClusterPosition: m.written},
		}})
	}
	var b bytes.Buffer
	err := ebml.Marshal(&struct {
		Cluster webm.Cluster `ebml:"Cluster"`
	}{m.cluster}, &b)
	if err != nil {
		return err
	}
	m.cluster.SimpleBlock = m.cluster.SimpleBlock[:0]
	m.written += uint64(b.Len())
	_, err = m.w.Write(b.Bytes())
	return err
}

// finish returns the header that precedes the clusters. The cluster offsets in it depend on its own size, so it is
// rebuilt until that size is stable.
func (m *webmWriter) finish(end time.Duration) ([]byte, error) {
	if len(m.cluster.SimpleBlock) > 0 {
		if err := m.flush(); err != nil {
			return nil, err
		}
	}
	var b bytes.Buffer
	for length := -1; length != b.Len(); {
		length = b.Len()
		b.Reset()
		cues := webm.Cues{CuePoint: make([]webm.CuePoint, len(m.cues))}
		for i, c := range m.cues {
			at := c.CueTrackPositions[0]
			at.CueClusterPosition += uint64(length)
			cues.CuePoint[i] = webm.CuePoint{CueTime: c.CueTime, CueTrackPositions: []webm.CueTrackPosition{at}}
		}
		err := ebml.Marshal(&struct {
			Info   webm.Info   `ebml:"Info"`
			Tracks webm.Tracks `ebml:"Tracks"`
			Cues   webm.Cues   `ebml:"Cues"`
		}{info(end), entries(m.tracks), cues}, &b)
		if err != nil {
			return nil, err
		}
	}
	var head bytes.Buffer
	err := ebml.Marshal(&struct {
		Header webm.EBMLHeader `ebml:"EBML"`
	}{header(m.tracks)}, &head)
	if err != nil {
		return nil, err
	}
	// The Segment element ID, followed by its size in the longest encoding (RFC 8794 section 4).
	head.Write([]byte{0x18, 0x53, 0x80, 0x67})
	head.Write(binary.BigEndian.AppendUint64(nil, 1<<56|(uint64(b.Len())+m.written)))
	head.Write(b.Bytes())
	return head.Bytes(), nil
}
