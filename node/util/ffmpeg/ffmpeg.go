// Package ffmpeg runs ffmpeg for recordings and ingresses, under limits that protect the meetings on the node.
package ffmpeg

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"time"
)

// InstallAdvice ends every error about a missing or unsuitable ffmpeg.
const InstallAdvice = "on this node (Debian: apt-get install ffmpeg)"

// ErrMissing is returned if ffmpeg is not installed.
var ErrMissing = errors.New("ffmpeg is not installed: install it " + InstallAdvice)

// Find returns the path of ffmpeg.
func Find() (string, error) {
	path, err := exec.LookPath("ffmpeg")
	if err != nil {
		return "", ErrMissing
	}
	return path, nil
}

// pipeTimeout limits the wait for the end of ffmpeg's output after it has exited. If ffmpeg is a wrapper script, its
// children can keep the pipes open.
const pipeTimeout = 5 * time.Second

// Command prepares an ffmpeg command that is killed when ctx is done. It runs at low CPU priority, so that it does not
// delay live meetings. On a saturated node, niceness 10 still gives ffmpeg a tenth of a core. Niceness 19 would give it
// a hundredth, and recordings would never finish.
func Command(ctx context.Context, dir string, args ...string) (*exec.Cmd, *Stderr, error) {
	path, err := Find()
	if err != nil {
		return nil, nil, err
	}
	line := append([]string{path, "-nostdin", "-hide_banner", "-v", "error", "-y"}, args...)
	if nice, err := exec.LookPath("nice"); err == nil {
		line = append([]string{nice, "-n", "10"}, line...)
	}
	cmd, stderr := exec.CommandContext(ctx, line[0], line[1:]...), new(Stderr)
	cmd.Dir, cmd.Stderr, cmd.WaitDelay = dir, stderr, pipeTimeout
	// Go fetches all input. A proxy would only come between ffmpeg and a loopback server of this process.
	cmd.Env = append(os.Environ(), "no_proxy=*")
	return cmd, stderr, nil
}

// maxStderrSize limits how many bytes of ffmpeg's messages are kept. A damaged live stream produces them without end.
const maxStderrSize = 2000

// Stderr keeps the end of ffmpeg's messages.
type Stderr struct {
	mu   sync.Mutex // guards tail
	tail []byte
}

func (s *Stderr) Write(b []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.tail = append(s.tail, b...)
	s.tail = slices.Delete(s.tail, 0, max(len(s.tail)-maxStderrSize, 0))
	return len(b), nil
}

// Explain adds ffmpeg's messages to an error. It returns nil if err is nil.
func (s *Stderr) Explain(err error) error {
	if err == nil {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return fmt.Errorf("ffmpeg: %w: %s", err, strings.ToValidUTF8(strings.TrimSpace(string(s.tail)), "?"))
}

// MaxInputPixels limits the frames that ffmpeg decodes, because a few bytes can declare a frame that takes gigabytes.
// It is the limit of H.264 level 6, which is 8K.
const MaxInputPixels = 8192 * 4352

// DecoderArgs returns the arguments that precede an input with a publisher's video.
func DecoderArgs() []string {
	return []string{"-threads", "1", "-max_pixels", fmt.Sprint(MaxInputPixels)}
}
