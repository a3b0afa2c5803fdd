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

	"maille/node/ffmpeg"
	"maille/node/ingress/av"
	"maille/node/ingress/nut"
	"maille/relay/fault"
)

// feeder writes one input of ffmpeg. It must return when ctx is done.
type feeder func(ctx context.Context, w io.Writer) error

// pipeNames are the names under which ffmpeg reads from its feeders.
var pipeNames = []string{"pipe:0", "pipe:3"}

// runFFmpeg runs ffmpeg until it exits, and calls emit for each frame of its output, with the index of its stream.
func runFFmpeg(ctx context.Context, unit *fault.Unit, args []string, feeders []feeder, emit func(int, av.Frame) error) error {
	var feeding sync.WaitGroup
	defer feeding.Wait()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	cmd, stderr, err := ffmpeg.Command(ctx, "", slices.Concat(args, nut.OutputArgs())...)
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
	for _, feed := range feeders {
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
	for r := nut.NewReader(stdout); err == nil; {
		var index int
		var f av.Frame
		if index, f, err = r.Read(); err == nil && len(f.Data) > 0 {
			err = emit(index, f)
		}
	}
	if !errors.Is(err, io.EOF) && !errors.Is(err, io.ErrUnexpectedEOF) {
		cancel(err)
	}
	exitErr := wait()
	return cmp.Or(context.Cause(ctx), stderr.Explain(exitErr))
}
