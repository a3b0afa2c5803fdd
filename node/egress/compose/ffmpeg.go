package compose

import (
	"context"
	"errors"
	"io"
	"os"
	"os/exec"

	"maille/node/util/ffmpeg"
)

// ErrMissing is returned if ffmpeg is not installed.
var ErrMissing = errors.New("MP4, MP3, composite and live outputs need ffmpeg: install it " + ffmpeg.InstallAdvice)

// vp9Decoder outputs only the highest spatial layer, unlike ffmpeg's own decoder.
const vp9Decoder = "libvpx-vp9"

// stderrFile is the temporary file that captures ffmpeg's messages. A pipe would need a goroutine that waits for I/O during
// the whole recording, which stops the clock of tests in virtual time.
type stderrFile struct {
	file *os.File
	tail *ffmpeg.Stderr
}

// explain adds ffmpeg's messages to an error, which may be nil, and deletes the file.
func (s stderrFile) explain(err error) error {
	if err != nil {
		_, _ = s.file.Seek(0, io.SeekStart)
		_, _ = io.Copy(s.tail, s.file)
	}
	_ = s.file.Close()
	_ = os.Remove(s.file.Name())
	return s.tail.Explain(err)
}

// command is ffmpeg.Command with an error that names the outputs that need ffmpeg.
func command(ctx context.Context, dir string, args ...string) (*exec.Cmd, stderrFile, error) {
	cmd, tail, err := ffmpeg.Command(ctx, dir, args...)
	if errors.Is(err, ffmpeg.ErrMissing) {
		err = ErrMissing
	}
	if err != nil {
		return nil, stderrFile{}, err
	}
	file, err := os.CreateTemp(dir, "ffmpeg-*")
	if err != nil {
		return nil, stderrFile{}, err
	}
	cmd.Stderr = file
	return cmd, stderrFile{file, tail}, nil
}

// run runs ffmpeg.
func run(ctx context.Context, dir string, args ...string) error {
	cmd, stderr, err := command(ctx, dir, args...)
	if err != nil {
		return err
	}
	return stderr.explain(cmd.Run())
}
