package cast

import (
	"context"
	"errors"
	"net/url"

	"github.com/bluenviron/gortmplib"
	"github.com/bluenviron/gortmplib/pkg/codecs"
)

// rtmp is a server that takes RTMP.
type rtmp struct {
	conn            *rtmpConn
	w               *gortmplib.Writer
	sound, pictures *gortmplib.Track
	cfg             Config
}

func openRTMP(ctx context.Context, u *url.URL, cfg Config) (sink, error) {
	conn, err := dialRTMP(ctx, u, cfg)
	if err != nil {
		return nil, err
	}
	return &rtmp{conn: conn, cfg: cfg}, nil
}

// begin describes the program, whose pictures have their parameter sets in the first one.
func (r *rtmp) begin(u unit) error {
	r.w = &gortmplib.Writer{Conn: r.conn}
	if r.cfg.Pictures {
		if len(u.nalus) < 2 {
			return errors.New("cast: a keyframe without parameter sets")
		}
		r.pictures = &gortmplib.Track{Codec: &codecs.H264{SPS: u.nalus[0], PPS: u.nalus[1]}}
		r.w.Tracks = append(r.w.Tracks, r.pictures)
	}
	if r.cfg.Sound {
		r.sound = &gortmplib.Track{Codec: &codecs.MPEG4Audio{Config: &stereo}}
		r.w.Tracks = append(r.w.Tracks, r.sound)
	}
	return r.w.Initialize()
}

func (r *rtmp) write(u unit) error {
	if r.w == nil {
		if err := r.begin(u); err != nil {
			return err
		}
	}
	if u.picture {
		return r.w.WriteH264(r.pictures, u.at, u.at, u.nalus)
	}
	return r.w.WriteMPEG4Audio(r.sound, u.at, u.aac)
}

func (r *rtmp) close() { r.conn.close() }
