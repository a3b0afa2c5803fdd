package file

import (
	"io"
	"time"
)

// Pictures writes one video track as a Matroska file of any length.
type Pictures struct {
	out *webmWriter
}

// NewPictures returns a Pictures that writes to w.
func NewPictures(w io.Writer, t Track) *Pictures {
	return &Pictures{newWebM(w, []Track{t})}
}

// Add writes a frame. Times must not decrease.
func (p *Pictures) Add(s Sample) error { return p.out.add(s) }

// Finish returns the header that must precede everything written so far.
func (p *Pictures) Finish(end time.Duration) (head []byte, err error) { return p.out.finish(end) }
