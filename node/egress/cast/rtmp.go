package cast

import (
	"context"
	"io"

	"github.com/bluenviron/gortmplib"
	"github.com/bluenviron/gortmplib/pkg/amf0"
	"github.com/bluenviron/gortmplib/pkg/codecs"
	"github.com/bluenviron/gortmplib/pkg/message"
)

// rtmp is a sink that publishes to an RTMP server.
type rtmp struct {
	conn         *rtmpConn
	w            *gortmplib.Writer
	audio, video *gortmplib.Track
	cfg          Config
}

func openRTMP(ctx context.Context, u address, cfg Config) (sink, error) {
	conn, err := dialRTMP(ctx, u, cfg)
	if err != nil {
		return nil, err
	}
	return &rtmp{conn: conn, cfg: cfg}, nil
}

// start sends the track descriptions. The H.264 parameter sets are taken from the first frame.
func (r *rtmp) start(u unit) error {
	r.w = &gortmplib.Writer{Conn: writerConn{r.conn, r.metadata()}}
	if r.cfg.Video {
		if len(u.nalus) < 2 {
			return publicError("cast: keyframe without parameter sets")
		}
		r.video = &gortmplib.Track{Codec: &codecs.H264{SPS: u.nalus[0], PPS: u.nalus[1]}}
		r.w.Tracks = append(r.w.Tracks, r.video)
	}
	if r.cfg.Audio {
		config := r.cfg.Encoding.aac()
		r.audio = &gortmplib.Track{Codec: &codecs.MPEG4Audio{Config: &config}}
		r.w.Tracks = append(r.w.Tracks, r.audio)
	}
	return r.w.Initialize()
}

// metadata returns the properties of onMetaData (FLV 10.1, annex E.5), by which platforms choose their renditions.
func (r *rtmp) metadata() amf0.ECMAArray {
	out := amf0.ECMAArray{{Key: "encoder", Value: "maille"}}
	add := func(key string, value int) { out = append(out, amf0.ObjectEntry{Key: key, Value: float64(value)}) }
	e := r.cfg.Encoding
	if r.cfg.Video {
		add("videocodecid", message.CodecH264)
		add("width", e.Width)
		add("height", e.Height)
		add("framerate", e.FPS)
		add("videodatarate", e.VideoBitrate)
	}
	if r.cfg.Audio {
		add("audiocodecid", message.CodecMPEG4Audio)
		add("audiodatarate", e.AudioBitrate)
		add("audiosamplerate", e.aac().SampleRate)
		add("audiosamplesize", 16)
		add("audiochannels", 2)
		out = append(out, amf0.ObjectEntry{Key: "stereo", Value: true})
	}
	return out
}

// writerConn is the connection as gortmplib.Writer sees it.
type writerConn struct {
	gortmplib.Conn
	metadata amf0.ECMAArray
}

// Read ends the goroutine with which the Writer drains its connection. It would compete with rtmpConn's own reader,
// and run outside the fault unit.
func (writerConn) Read() (message.Message, error) { return nil, io.EOF }

// Write replaces the Writer's onMetaData message, which names only the codecs.
func (c writerConn) Write(m message.Message) error {
	if data, ok := m.(*message.DataAMF0); ok {
		data.Payload = amf0.Data{"@setDataFrame", "onMetaData", c.metadata}
	}
	return c.Conn.Write(m)
}

func (r *rtmp) write(u unit) error {
	if r.w == nil {
		if err := r.start(u); err != nil {
			return err
		}
	}
	if u.video {
		return r.w.WriteH264(r.video, u.at, u.at, u.nalus)
	}
	return r.w.WriteMPEG4Audio(r.audio, u.at, u.aac)
}

func (r *rtmp) close() { r.conn.close() }
