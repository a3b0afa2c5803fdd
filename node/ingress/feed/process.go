package feed

import (
	"cmp"
	"context"
	"errors"
	"io"
	"os"
	"slices"
	"sync"
	"syscall"

	"maille/node/ingress/av"
	"maille/node/ingress/nut"
	"maille/node/ingress/pace"
	"maille/node/util/ffmpeg"
	"maille/relay/fault"
)

// feeder writes one input of ffmpeg. It must return when ctx is done.
type feeder func(ctx context.Context, w io.Writer) error

// pipeNames are the names under which ffmpeg reads from its feeders.
var pipeNames = []string{"pipe:0", "pipe:3"}

// timestampOffset is added to timestamps on their way through ffmpeg. NUT has no negative ones, but hidden frames precede the
// start of their file.
const timestampOffset = 2 * pace.MaxPause

// process is a run of ffmpeg.
type process struct {
	args    []string
	feeders []feeder
	// check, if not nil, can reject the output before its first frame.
	check func([]*av.Stream) error
	// For raw frames, these are the arguments of nut.Reader.Reuse.
	buffers, bufferSize int
}

// run runs ffmpeg until it exits, and calls emit for each frame of its output, with the index of its stream.
func (p process) run(ctx context.Context, unit *fault.Unit, emit func(int, av.Frame) error) error {
	var feeding sync.WaitGroup
	defer feeding.Wait()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	cmd, stderr, err := ffmpeg.Command(ctx, "", slices.Concat(p.args, nut.OutputArgs())...)
	if err != nil {
		return err
	}
	var childEnds []*os.File
	closeChildEnds := sync.OnceFunc(func() {
		for _, f := range childEnds {
			_ = f.Close()
		}
	})
	defer closeChildEnds()
	for _, feed := range p.feeders {
		r, w, err := os.Pipe()
		if err != nil {
			return err
		}
		childEnds = append(childEnds, r)
		unit.Go(&feeding, func() {
			defer w.Close()
			if err := feed(ctx, w); err != nil && !errors.Is(err, syscall.EPIPE) { // after EPIPE, ffmpeg has the better explanation
				cancel(err)
			}
		})
	}
	if len(childEnds) > 0 {
		cmd.Stdin, cmd.ExtraFiles = childEnds[0], childEnds[1:]
	}
	stdout, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return stderr.Explain(err)
	}
	closeChildEnds()
	wait := sync.OnceValue(cmd.Wait)
	defer func() { // emit can panic
		cancel(nil)
		_ = wait()
	}()
	r := nut.NewReader(stdout)
	if p.buffers > 0 {
		r.Reuse(p.buffers, p.bufferSize)
		growPipe(stdout)
	}
	for err == nil {
		var index int
		var f av.Frame
		if index, f, err = r.Read(); err == nil && p.check != nil {
			err, p.check = p.check(r.Streams()), nil
		}
		if err == nil && len(f.Data) > 0 {
			err = emit(index, f)
		}
	}
	if !errors.Is(err, io.EOF) && !errors.Is(err, io.ErrUnexpectedEOF) {
		cancel(err)
	}
	exitErr := wait()
	return cmp.Or(context.Cause(ctx), stderr.Explain(exitErr))
}
