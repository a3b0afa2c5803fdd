package cast

import (
	"context"

	"github.com/bluenviron/gortmplib"
	"github.com/bluenviron/gortmplib/pkg/codecs"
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
	r.w = &gortmplib.Writer{Conn: r.conn}
	if r.cfg.Video {
		if len(u.nalus) < 2 {
			return publicError("cast: keyframe without parameter sets")
		}
		r.video = &gortmplib.Track{Codec: &codecs.H264{SPS: u.nalus[0], PPS: u.nalus[1]}}
		r.w.Tracks = append(r.w.Tracks, r.video)
	}
	if r.cfg.Audio {
		r.audio = &gortmplib.Track{Codec: &codecs.MPEG4Audio{Config: &stereo}}
		r.w.Tracks = append(r.w.Tracks, r.audio)
	}
	return r.w.Initialize()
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
