package attachments

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"maille/node/meet/webapi"
	"maille/node/util/pause"
)

// A node's downloads share a rate, so that a file for a large audience leaves the node's network to the media.
const (
	// downloadRate is 200 Mbit/s, in bytes per second.
	downloadRate = 25_000_000
	// downloadShare of bandwidth_mbit replaces it if that is less.
	downloadShare = 0.2
)

// downloadRateOf takes bandwidth_mbit, which is 0 if it is not set.
func downloadRateOf(bandwidthMbit uint32) float64 {
	return min(downloadRate, cmp.Or(float64(bandwidthMbit)*1e6/8*downloadShare, downloadRate))
}

// download sends one chunk, which is shorter than requested only at the end of the file. Like upload, it says how long
// the nodes took to get it. The wait for this node's rate does not count, so that a busy node gets smaller requests.
func (s *Service) download(c *webapi.Call) (any, error) {
	offset, offsetErr := number(c, "offset")
	length, lengthErr := number(c, "length")
	if err := cmp.Or(offsetErr, lengthErr); err != nil {
		return nil, err
	}
	if length == 0 || length > webapi.ChunkLimit {
		return nil, webapi.Invalid("length must be between 1 and %d", webapi.ChunkLimit)
	}
	data, took, err := s.read(c, offset, length)
	if err != nil {
		return nil, err
	}
	s.metrics.addBytes(transferDownload, len(data))
	c.W.Header().Set("Content-Type", "application/octet-stream")
	c.W.Header().Set("Content-Disposition", "attachment")
	c.W.Header().Set("Content-Length", strconv.Itoa(len(data)))
	c.W.Header().Set("Server-Timing", fmt.Sprintf("fill;dur=%d", took.Milliseconds()))
	_, _ = c.W.Write(data) // fails only if the client has gone
	return webapi.Written, nil
}

// read waits for the node's rate before the chunk takes memory. Other meetings share that rate, so only bytes that exist
// and are delivered count against it.
func (s *Service) read(c *webapi.Call, offset, length int64) (_ []byte, took time.Duration, _ error) {
	f, err := s.find(c)
	if err != nil {
		return nil, 0, err
	}
	if offset >= f.Size {
		return nil, 0, webapi.Invalid("the offset is beyond the file's %d bytes", f.Size)
	}
	n := int(min(length, f.Size-offset))
	if !pause.For(c.Ctx, s.downloads.Reserve(n, time.Now())) {
		s.downloads.Cancel(n)
		return nil, 0, c.Ctx.Err()
	}
	data, start := make([]byte, n), time.Now()
	if err := s.fill(c.Ctx, f, offset, data); err != nil {
		s.downloads.Cancel(n)
		return nil, 0, err
	}
	return data, time.Since(start), nil
}

// fill reads a part of a file. While one reader fetches blocks, the others wait, and then find them on this node.
func (s *Service) fill(ctx context.Context, f file, offset int64, data []byte) error {
	missing := slices.DeleteFunc(spansOf(offset, data), func(p span) bool { return p.fillFrom(s.ownBlock(f, p.block)) })
	if len(missing) == 0 {
		return nil
	}
	if s.mayStore(f.Attachment) && s.index.reserve(f.Attachment, time.Now()) == nil {
		if err := acquire(ctx, f.filling); err != nil {
			return err
		}
		defer func() { <-f.filling }()
	}
	return s.eachSpan(missing, func(p span) error {
		block, err := s.block(ctx, f, p.block, p.end(), p.start > 0)
		p.fillFrom(block)
		return err
	})
}
