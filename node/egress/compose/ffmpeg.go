package compose

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
)

// ErrMissing is returned if ffmpeg is not installed.
var ErrMissing = errors.New("MP4, MP3, composite and live outputs need ffmpeg: install it on this node (Debian: apt-get install ffmpeg)")

// Find returns the path of ffmpeg.
func Find() (string, error) {
	path, err := exec.LookPath("ffmpeg")
	if err != nil {
		return "", ErrMissing
	}
	return path, nil
}

// stderrFile is the temporary file that captures ffmpeg's stderr.
type stderrFile struct{ *os.File }

// maxOutput limits how many bytes of ffmpeg's output are included in an error.
const maxOutput = 2000

// explain adds ffmpeg's output to an error and deletes the file.
func (s stderrFile) explain(err error) error {
	defer func() {
		_ = s.Close()
		_ = os.Remove(s.Name())
	}()
	if err == nil {
		return nil
	}
	text := make([]byte, maxOutput)
	size, _ := s.Seek(0, io.SeekEnd)
	n, _ := s.ReadAt(text, max(size-maxOutput, 0))
	return fmt.Errorf("ffmpeg: %w: %s", err, strings.TrimSpace(string(text[:n])))
}

// command prepares an ffmpeg command that runs at low CPU priority, so that it does not delay live meetings. On a
// saturated node, niceness 10 still gives ffmpeg a tenth of a core. Niceness 19 would give it a hundredth, and
// recordings would never finish.
func command(ctx context.Context, dir string, args ...string) (*exec.Cmd, stderrFile, error) {
	path, err := Find()
	if err != nil {
		return nil, stderrFile{}, err
	}
	out, err := os.CreateTemp(dir, "ffmpeg-*")
	if err != nil {
		return nil, stderrFile{}, err
	}
	line := append([]string{path, "-nostdin", "-hide_banner", "-v", "error", "-y"}, args...)
	if nice, err := exec.LookPath("nice"); err == nil {
		line = append([]string{nice, "-n", "10"}, line...)
	}
	cmd := exec.CommandContext(ctx, line[0], line[1:]...)
	cmd.Dir, cmd.Stderr = dir, out
	return cmd, stderrFile{out}, nil
}

// maxInputPixels limits the frames that ffmpeg decodes, because a few bytes can declare a frame that takes gigabytes.
// It is the limit of H.264 level 6, which is 8K.
const maxInputPixels = 8192 * 4352

// decoderArgs returns the arguments that precede an input with a publisher's video.
func decoderArgs() []string {
	return []string{"-threads", "1", "-max_pixels", fmt.Sprint(maxInputPixels)}
}

// run runs ffmpeg.
func run(ctx context.Context, dir string, args ...string) error {
	cmd, stderr, err := command(ctx, dir, args...)
	if err != nil {
		return err
	}
	return stderr.explain(cmd.Run())
}
