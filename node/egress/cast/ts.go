package cast

import (
	"io"
	"time"

	"github.com/bluenviron/mediacommon/v2/pkg/formats/mpegts"
	"github.com/bluenviron/mediacommon/v2/pkg/formats/mpegts/codecs"
)

// tsWriter writes units as MPEG-TS.
type tsWriter struct {
	w            *mpegts.Writer
	audio, video *mpegts.Track
}

func newTSWriter(w io.Writer, audio, video bool, e Encoding) (*tsWriter, error) {
	t := &tsWriter{w: &mpegts.Writer{W: w}}
	if video {
		t.video = &mpegts.Track{Codec: new(codecs.H264)}
		t.w.Tracks = append(t.w.Tracks, t.video)
	}
	if audio {
		t.audio = &mpegts.Track{Codec: &codecs.MPEG4Audio{Config: e.aac()}}
		t.w.Tracks = append(t.w.Tracks, t.audio)
	}
	return t, t.w.Initialize()
}

// ptsOffset keeps all timestamps positive, since the program clock reference precedes the first frame.
const ptsOffset = time.Second

// writeTables writes the PAT and the PMT, which otherwise precede only the keyframes of the track that was written first.
func (t *tsWriter) writeTables() error {
	_, err := t.w.WriteTables()
	return err
}

func (t *tsWriter) write(u unit) error {
	at := int64((u.at + ptsOffset) * 90 / time.Millisecond)
	if u.video {
		return t.w.WriteH264(t.video, at, at, u.nalus)
	}
	return t.w.WriteMPEG4Audio(t.audio, at, [][]byte{u.aac})
}
