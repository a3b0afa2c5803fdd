package attachments

import (
	"cmp"
	"context"
	"strconv"

	"maille/node/meet/webapi"
	meetpb "maille/proto/meet"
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

// download sends one chunk, which is shorter than requested only at the end of the file.
func (s *Service) download(c *webapi.Call) (any, error) {
	offset, offsetErr := number(c, "offset")
	length, lengthErr := number(c, "length")
	if err := cmp.Or(offsetErr, lengthErr); err != nil {
		return nil, err
	}
	if length == 0 || length > webapi.ChunkLimit {
		return nil, webapi.Invalid("length must be between 1 and %d", webapi.ChunkLimit)
	}
	data, err := s.read(c, offset, length)
	if err != nil {
		return nil, err
	}
	s.metrics.addBytes(transferDownload, len(data))
	c.W.Header().Set("Content-Type", "application/octet-stream")
	c.W.Header().Set("Content-Disposition", "attachment")
	c.W.Header().Set("Content-Length", strconv.Itoa(len(data)))
	_, _ = c.W.Write(data) // fails only if the client has gone
	return webapi.Written, nil
}

// read waits for the node's rate before the chunk takes memory. Other meetings share that rate, so only bytes that exist
// and are delivered count against it.
func (s *Service) read(c *webapi.Call, offset, length int64) (data []byte, err error) {
	paid := 0
	pay := func(a *meetpb.Attachment) (err error) {
		if offset >= a.Size {
			return webapi.Invalid("the offset is beyond the file's %d bytes", a.Size)
		}
		if n := int(min(length, a.Size-offset)); paid == 0 {
			if err = pace(c.Ctx, &s.downloads, n); err == nil {
				paid = n
			}
		}
		return err
	}
	if a := s.disk.get(c.Meeting.Id, c.R.PathValue("item")); a != nil && a.Round == c.Meeting.Round && !a.Deleted {
		if err := pay(a); err != nil {
			return nil, err
		}
		if data, err := s.disk.read(a.Meeting, a.Id, offset, length); err == nil {
			return data, nil
		}
	}
	err = s.withHolders(c, offset+length, func(a *meetpb.Attachment, holders []holder) (err error) {
		if err = pay(a); err == nil {
			data, err = s.fetchAndKeep(c.Ctx, a, holders, offset, min(offset+length, a.Size))
		}
		return err
	})
	if err != nil {
		s.downloads.Cancel(paid)
	}
	return data, err
}

// fetchAndKeep adds a chunk to this node's copy if it continues that copy. Concurrent readers wait, and find it there.
func (s *Service) fetchAndKeep(
	ctx context.Context, a *meetpb.Attachment, holders []holder, offset, end int64,
) ([]byte, error) {
	if offset == 0 {
		_, _ = s.reserve(a) // without a copy, each reader's chunks cross the link
	}
	r, _, err := s.disk.use(a.Meeting, a.Id, offset)
	if err != nil {
		return s.fetch(ctx, a, holders, offset, end)
	}
	if err := acquire(ctx, r.filling); err != nil {
		return nil, err
	}
	defer func() { <-r.filling }()
	if data, err := s.disk.read(a.Meeting, a.Id, offset, end-offset); err == nil {
		return data, nil
	}
	data, err := s.fetch(ctx, a, holders, offset, end)
	if err == nil {
		_ = s.asNoSpace(s.disk.write(a.Meeting, a.Id, offset, data)) // the reader does not need the copy
	}
	return data, err
}

func (s *Service) fetch(
	ctx context.Context, a *meetpb.Attachment, holders []holder, offset, end int64,
) ([]byte, error) {
	for _, h := range holders {
		if data, err := s.peers.read(ctx, h.node, a, offset, end); err == nil {
			return data, nil
		}
	}
	return nil, errNoHolder
}
