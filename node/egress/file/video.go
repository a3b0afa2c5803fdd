package file

import (
	"io"
	"time"
)

// VideoWriter writes one video track as a Matroska file of any length.
type VideoWriter struct {
	out *webmWriter
}

// NewVideoWriter returns a VideoWriter that writes to w.
func NewVideoWriter(w io.Writer, t Track) *VideoWriter {
	return &VideoWriter{newWebM(w, []Track{t})}
}

// Add writes a frame. Times must not decrease.
func (p *VideoWriter) Add(s Sample) error { return p.out.add(s) }

// Finish returns the header that must precede everything written so far.
func (p *VideoWriter) Finish(end time.Duration) (head []byte, err error) { return p.out.finish(end) }
