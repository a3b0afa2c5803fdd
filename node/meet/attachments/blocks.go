package attachments

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"maille/node/blob"
	"maille/node/meet/directory"
	"maille/node/meet/webapi"
	meetpb "maille/proto/meet"
	"maille/relay/fault"
)

// The page chooses the size of its chunks, so a file is stored in blocks at fixed offsets instead. A chunk that ends
// inside a block leaves a shorter version of it, which the next chunk replaces.

const (
	// blockSize gives the largest file 3,052 objects, in bytes. A larger size would cost a slow uploader's nodes more,
	// because each small chunk copies its whole block again.
	blockSize = 32 << 10
	// blockWindow is how many blocks of a request are in flight. It gives 25 Mbit/s at an RTT of 40 ms.
	blockWindow = 8
	// copyBatchSize is half of the largest chunk, which leaves package blob's other transfers to other files.
	copyBatchSize = webapi.ChunkLimit / blockSize / 2
	// recentBlockLimit is 16 MiB.
	recentBlockLimit = 512
)

func (s *Service) openBlocks() {
	s.blocks = s.opts.Blobs.Open(blob.Kind{
		Name: "chat blocks", Noun: "chat files", Dir: filepath.Join(s.dir, blocksDirName), Mode: 0o600,
		Relayed: true, Monotonic: true, BatchSize: copyBatchSize, Policy: s.blockPolicy, Admit: s.admitBlock,
		OnSent: func(o blob.Object, repair bool) {
			if s.metrics.addBytes(transferBetweenNodes, int(o.Size)); repair && o.Name == blockName(0) {
				s.metrics.count(eventRepaired)
			}
		},
	})
}

// ownerOf encodes what a node needs to admit a file's blocks before it has the record.
func ownerOf(a *meetpb.Attachment) string {
	return fmt.Sprintf("%s.%d.%s.%d", a.Meeting, a.Round, a.Id, a.Size)
}

// stubOf undoes ownerOf, or returns nil.
func (s *Service) stubOf(owner string) *meetpb.Attachment {
	a := &meetpb.Attachment{CreatedMs: s.api.Now().UnixMilli()}
	_, err := fmt.Sscan(strings.ReplaceAll(owner, ".", " "), &a.Meeting, &a.Round, &a.Id, &a.Size)
	if err != nil || ownerOf(a) != owner || !directory.ValidID(a.Meeting) || a.Size <= 0 || a.Size > uploaderSizeLimit {
		return nil
	}
	return a
}

func blockName(n int64) string { return fmt.Sprintf("%05d", n) }

func (s *Service) blockPolicy(owner string) blob.Policy {
	a := s.stubOf(owner)
	if a == nil {
		return blob.Policy{Action: blob.Delete}
	}
	f, known := s.index.get(a.Meeting, a.Id)
	switch {
	case f.Deleted:
		return blob.Policy{Action: blob.Delete}
	case !known || f.stub:
		return blob.Policy{Action: blob.Hold, Regions: s.regionsOf(a)}
	case f.lapsed:
		return blob.Policy{Action: blob.Hold, Regions: s.regionsOf(f.Attachment)}
	}
	return blob.Policy{Action: blob.Copy, Regions: s.regionsOf(f.Attachment)}
}

func (s *Service) admitBlock(owner, name string, size int64) error {
	a := s.stubOf(owner)
	n, err := strconv.ParseUint(name, 10, 32)
	if s.fileLimit() == 0 || a == nil || err != nil || size > min(blockSize, a.Size-int64(n)*blockSize) {
		return errRefused
	}
	return s.index.reserve(a, time.Now())
}

// measure accounts for a file's blocks on this node, unless none have arrived lately.
func (s *Service) measure(owner string) {
	a := s.stubOf(owner)
	if a == nil {
		return
	}
	f, _ := s.index.get(a.Meeting, a.Id)
	if f.reserved && time.Since(f.touched) > 2*SweepInterval {
		return
	}
	objects, err := s.blocks.List(owner, "")
	if s.noteFailure(err) || len(objects) == 0 {
		return
	}
	if !f.reserved {
		s.index.found(a, time.Now())
	}
	s.index.setWritten(a, sizeOf(objects))
}

func sizeOf(objects []blob.Object) (size int64) {
	for _, o := range objects {
		size += o.Size
	}
	return size
}

// span is the part of a chunk that lies in one block.
type span struct {
	block int64
	start int // in the block
	data  []byte
}

func spansOf(offset int64, data []byte) (spans []span) {
	for len(data) > 0 {
		start := int(offset % blockSize)
		n := min(len(data), blockSize-start)
		spans = append(spans, span{offset / blockSize, start, data[:n]})
		offset, data = offset+int64(n), data[n:]
	}
	return spans
}

func (p span) end() int { return p.start + len(p.data) }

// fillFrom copies the span's bytes, and reports whether the block has them all.
func (p span) fillFrom(block []byte) bool {
	return len(block) >= p.end() && copy(p.data, block[p.start:]) > 0
}

// eachSpan calls fn concurrently, and makes no further calls after one has failed.
func (s *Service) eachSpan(spans []span, fn func(span) error) error {
	var failure atomic.Pointer[error]
	var done atomic.Int64
	s.opts.Faults.Unit(fault.APICall, nil).Each(len(spans), blockWindow, func(i int) {
		if failure.Load() == nil {
			if err := fn(spans[i]); err != nil {
				failure.CompareAndSwap(nil, &err)
			}
			done.Add(1)
		}
	})
	if err := failure.Load(); err != nil {
		return *err
	}
	if done.Load() < int64(len(spans)) {
		return fault.ErrPanic
	}
	return nil
}

func (s *Service) putBlock(ctx context.Context, a *meetpb.Attachment, n int64, data []byte) error {
	here, err := s.put(ctx, s.blocks, a, ownerOf(a), blockName(n), data)
	if err == nil && !here {
		s.recent.put(a, n, data)
	}
	return err
}

// ownBlock returns nil if this node lacks the block.
func (s *Service) ownBlock(f file, n int64) []byte {
	data, err := s.blocks.Read(ownerOf(f.Attachment), blockName(n))
	if errors.Is(err, fs.ErrNotExist) || s.noteFailure(err) {
		return nil
	}
	return data
}

// block returns a version of a block with at least the needed bytes, from any node. continued says that an earlier
// request has used the same block.
func (s *Service) block(ctx context.Context, f file, n int64, needed int, continued bool) ([]byte, error) {
	if data := s.ownBlock(f, n); len(data) >= needed {
		return data, nil
	}
	if data := s.recent.get(f.Attachment, n); continued && len(data) >= needed {
		return data, nil
	}
	if l, _ := f.listing.cached(); l != nil {
		if data := s.fetch(ctx, f, l, n); len(data) >= needed {
			return data, nil
		}
	}
	l, err := f.listing.refresh(ctx, func(ctx context.Context) (*blob.Listing, error) {
		return s.blocks.Survey(ctx, ownerOf(f.Attachment), "", s.regionsOf(f.Attachment))
	})
	if err != nil {
		return nil, cmp.Or(ctx.Err(), error(webapi.ErrUnavailable))
	}
	name := blockName(n)
	exists := slices.ContainsFunc(l.Objects, func(o blob.Object) bool { return o.Name == name && o.Size >= int64(needed) })
	if !exists && s.api.Awaited(l.Silent) == 0 {
		return nil, errGone
	}
	if data := s.fetch(ctx, f, l, n); len(data) >= needed {
		return data, nil
	}
	return nil, webapi.ErrUnavailable
}

// fetch keeps the block that it returns, on the disk if it can. It returns nil after a failure.
func (s *Service) fetch(ctx context.Context, f file, l *blob.Listing, n int64) []byte {
	data, from, err := l.Read(ctx, blockName(n))
	if err != nil || from == s.opts.Cluster.Self() {
		return data
	}
	s.metrics.addBytes(transferBetweenNodes, len(data))
	if !s.mayStore(f.Attachment) || s.noteFailure(s.blocks.Keep(ownerOf(f.Attachment), blockName(n), data, from)) {
		s.recent.put(f.Attachment, n, data)
	}
	return data
}

// recentBlocks spares a node that stores no blocks a transfer for each of a slow page's small chunks. A new download
// does not start from it, so it cannot undo a deletion. The zero value is ready to use.
type recentBlocks struct {
	mu     sync.Mutex // guards blocks
	blocks map[blockKey][]byte
}

type blockKey struct {
	id string
	n  int64
}

func (r *recentBlocks) get(a *meetpb.Attachment, n int64) []byte {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.blocks[blockKey{a.Id, n}]
}

func (r *recentBlocks) put(a *meetpb.Attachment, n int64, data []byte) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.blocks == nil || len(r.blocks) >= recentBlockLimit {
		r.blocks = make(map[blockKey][]byte)
	}
	r.blocks[blockKey{a.Id, n}] = data
}

func (r *recentBlocks) clear() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.blocks = nil
}
