package compose

import (
	"bytes"
	"context"
	"fmt"
	"path/filepath"
	"time"
)

// Still returns one frame of a video file as a JPEG image.
func Still(ctx context.Context, path string, at time.Duration, width, height int) ([]byte, error) {
	cmd, stderr, err := command(
		ctx, filepath.Dir(path), "-i", filepath.Base(path), "-ss", fmt.Sprintf("%.3f", at.Seconds()), "-frames:v", "1", "-vf", fmt.Sprintf("scale=%d:%d", width, height),
		"-q:v", "4", "-f", "mjpeg", "pipe:1",
	)
	if err != nil {
		return nil, err
	}
	var out bytes.Buffer
	cmd.Stdout = &out
	err = stderr.explain(cmd.Run())
	return out.Bytes(), err
}
