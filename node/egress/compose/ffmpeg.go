package compose

import (
	"context"
	"errors"
	"os/exec"

	"maille/node/ffmpeg"
)

// ErrMissing is returned if ffmpeg is not installed.
var ErrMissing = errors.New("MP4, MP3, composite and live outputs need ffmpeg: install it on this node (Debian: apt-get install ffmpeg)")

// Find returns the path of ffmpeg.
func Find() (string, error) {
	path, err := ffmpeg.Find()
	if err != nil {
		return "", ErrMissing
	}
	return path, nil
}

// command is ffmpeg.Command with an error that names the outputs that need ffmpeg.
func command(ctx context.Context, dir string, args ...string) (*exec.Cmd, *ffmpeg.Stderr, error) {
	cmd, stderr, err := ffmpeg.Command(ctx, dir, args...)
	if errors.Is(err, ffmpeg.ErrMissing) {
		err = ErrMissing
	}
	return cmd, stderr, err
}

// run runs ffmpeg.
func run(ctx context.Context, dir string, args ...string) error {
	cmd, stderr, err := command(ctx, dir, args...)
	if err != nil {
		return err
	}
	return stderr.Explain(cmd.Run())
}
