package attachments

import (
	"context"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/emptypb"

	"maille/node/cluster"
	"maille/node/util/pause"
	meetpb "maille/proto/meet"
	"maille/relay/leaky"
)

type chunk = meetpb.AttachmentChunk

// Nodes up to v1.3.0 answer these with cluster.ErrAbsent.
const (
	listMethod    cluster.Method[*chunk, *meetpb.AttachmentList]     = "ListAttachments"
	reserveMethod cluster.Method[*meetpb.Attachment, *emptypb.Empty] = "ReserveAttachment"
	writeMethod   cluster.Method[*chunk, *emptypb.Empty]             = "WriteAttachment"
	readMethod    cluster.Method[*chunk, *chunk]                     = "ReadAttachment"
	deleteMethod  cluster.Method[*chunk, *emptypb.Empty]             = "DeleteAttachment"
)

const (
	// segmentSize is the most that one call carries, in bytes. It queues for 10 ms at 100 Mbit/s.
	segmentSize = 128 << 10
	// linkRate limits what a node sends to and fetches from one peer, in bytes per second. It is 20 Mbit/s, or about
	// ten cameras.
	linkRate = 2_500_000
	// callTimeout allows for a segment on a link of 300 kbit/s.
	callTimeout = 4 * time.Second
)

var errSilent = status.Error(codes.Unavailable, "the node does not respond")

// peers calls the holders of attachments, which may include this node. It is safe for concurrent use.
type peers struct {
	cluster *cluster.Cluster
	region  string
	metrics *Metrics

	mu    sync.Mutex // guards links
	links map[string]*leaky.Limiter
}

func call[Q, R proto.Message](ctx context.Context, p *peers, m cluster.Method[Q, R], node string, q Q) (R, error) {
	if !p.cluster.Health(node).Responsive() {
		var none R
		return none, errSilent
	}
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	return m.Call(ctx, p.cluster, node, cluster.Scope{}, q)
}

// pace waits until a limiter allows n bytes.
func pace(ctx context.Context, l *leaky.Limiter, n int) error {
	if !pause.For(ctx, l.Reserve(n, time.Now())) {
		l.Cancel(n)
		return ctx.Err()
	}
	return nil
}

func (p *peers) link(node string) *leaky.Limiter {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.links == nil {
		p.links = make(map[string]*leaky.Limiter)
	}
	if p.links[node] == nil {
		p.links[node] = &leaky.Limiter{Rate: linkRate, Burst: segmentSize}
	}
	return p.links[node]
}

// admit waits until n bytes of an attachment may pass between this node and a holder.
func (p *peers) admit(ctx context.Context, node string, a *meetpb.Attachment, n int) error {
	switch {
	case node == p.cluster.Self():
		return nil
	case allows(a, p.region) && !p.cluster.Admit(node, a.Regions):
		return cluster.ErrOutsideRegions
	}
	p.metrics.addBytes(transferBetweenNodes, n)
	return pace(ctx, p.link(node), n)
}

func allows(a *meetpb.Attachment, region string) bool {
	return len(a.GetRegions()) == 0 || slices.Contains(a.Regions, region)
}

func (p *peers) write(ctx context.Context, node string, a *meetpb.Attachment, offset int64, data []byte) error {
	for segment := range slices.Chunk(data, segmentSize) {
		if err := p.admit(ctx, node, a, len(segment)); err != nil {
			return err
		}
		q := &chunk{Meeting: a.Meeting, Id: a.Id, Offset: offset, Data: segment}
		if _, err := call(ctx, p, writeMethod, node, q); err != nil {
			return err
		}
		offset += int64(len(segment))
	}
	return nil
}

// read returns the bytes from offset to end, which must be within the file.
func (p *peers) read(ctx context.Context, node string, a *meetpb.Attachment, offset, end int64) ([]byte, error) {
	data := make([]byte, 0, end-offset)
	for ; offset < end; offset += segmentSize {
		length := min(segmentSize, end-offset)
		q := &chunk{Meeting: a.Meeting, Id: a.Id, Offset: offset, Length: length, Region: p.region}
		if err := p.admit(ctx, node, a, int(length)); err != nil {
			return nil, err
		}
		answer, err := call(ctx, p, readMethod, node, q)
		if err != nil {
			return nil, err
		}
		if int64(len(answer.Data)) != length {
			return nil, errNoCopy
		}
		data = append(data, answer.Data...)
	}
	return data, nil
}

func (p *peers) reserve(ctx context.Context, node string, a *meetpb.Attachment) error {
	_, err := call(ctx, p, reserveMethod, node, a)
	return err
}

func (p *peers) delete(ctx context.Context, node string, a *meetpb.Attachment) error {
	_, err := call(ctx, p, deleteMethod, node, &chunk{Meeting: a.Meeting, Id: a.Id})
	return err
}
