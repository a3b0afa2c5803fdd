package compose

import (
	"bytes"
	"context"
	"fmt"
	"path/filepath"
)

// Still returns the frame with the given index in a video file as a JPEG image. If the aspect ratios differ, the image
// gets black bars.
func Still(ctx context.Context, path string, frame, width, height int) ([]byte, error) {
	// pad can produce odd sizes only without chroma subsampling.
	filters := fmt.Sprintf("trim=start_frame=%d,scale=%[2]d:%[3]d:force_original_aspect_ratio=decrease,format=yuvj444p,pad=%[2]d:%[3]d:-1:-1,setsar=1", frame, width, height)
	cmd, stderr, err := command(ctx, filepath.Dir(path), "-i", filepath.Base(path), "-vf", filters, "-frames:v", "1", "-pix_fmt", "yuvj420p", "-q:v", "4", "-f", "mjpeg", "pipe:1")
	if err != nil {
		return nil, err
	}
	var out bytes.Buffer
	cmd.Stdout = &out
	err = stderr.explain(cmd.Run())
	return out.Bytes(), err
}
