package sessions

import (
	"context"
	"encoding/hex"
	"errors"
	"slices"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/emptypb"

	"maille/node/cluster"
	"maille/node/config"
	"maille/node/quality/sessions/archive"
	"maille/node/quality/sessions/part"
	"maille/node/store"
	pb "maille/proto/sessions"
)

// erasureKind holds erasures by the hash of their identity. An entry outlives the history of a node with any retention.
var erasureKind = store.Kind{
	Name: "session history erasures", Prefix: "erasure/", MaxEntries: 100_000, MaxBytes: 16 << 20,
	Life: (config.MaxHistoryDays + 1) * 24 * time.Hour,
}

// eraseMethod returns once a node has applied an erasure to its files.
const eraseMethod = cluster.Method[*pb.Erasure, *emptypb.Empty]("ConfirmErasure")

// erasurePollInterval is how often a node looks for an erasure that it was asked to confirm before it was replicated.
const erasurePollInterval = 50 * time.Millisecond

// Erase deletes an identity's sessions on all nodes, and removes the identity from other sessions. It needs no quorum.
func (s *Service) Erase(ctx context.Context, req *pb.EraseRequest) (*pb.EraseResponse, error) {
	if req.Identity == "" {
		return nil, status.Error(codes.InvalidArgument, "specify the identity whose history to erase")
	}
	var e *pb.Erasure // nodes confirm the last one
	for _, identity := range append(slices.Clone(req.MoreIdentities), req.Identity) {
		hash := archive.HashOf(identity)
		e = &pb.Erasure{IdentityHash: hash[:], UntilMs: max(time.Now().UnixMilli(), s.erasedUntil(hash[:]))}
		if err := s.erasures.Put(hex.EncodeToString(hash[:]), e); err != nil {
			return nil, err
		}
	}
	f := s.newFanOut(0)
	callAll(ctx, f, scanTimeout, eraseMethod, e)
	return &pb.EraseResponse{Pending: f.coverage().Unreachable}, nil
}

func (s *Service) erasedUntil(identityHash []byte) int64 {
	e, _ := s.erasures.Get(hex.EncodeToString(identityHash))
	return e.GetUntilMs()
}

func (s *Service) erased() part.Erased {
	return func(identity string) int64 {
		hash := archive.HashOf(identity)
		return s.erasedUntil(hash[:])
	}
}

func (s *Service) confirmErasure(ctx context.Context, _ cluster.Scope, e *pb.Erasure) (*emptypb.Empty, error) {
	for s.erasedUntil(e.IdentityHash) < e.UntilMs {
		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-time.After(erasurePollInterval):
		}
	}
	s.erasuresApplied.Store(false) // the table's watcher may not have run yet
	return new(emptypb.Empty), s.disk.do(ctx, func(a *archive.Archive) error {
		return errors.Join(s.disk.erase(), a.Trim(time.Now())) // a file that cannot be deleted may still hold the identity
	})
}

// erase applies the erasures that this process has not yet applied to the files, so a restart repeats all of them.
func (d *disk) erase() error {
	s := d.service
	if s.erasuresApplied.Swap(true) {
		return nil
	}
	all, due := make(map[archive.Hash]int64), make(map[archive.Hash]int64)
	for _, row := range s.erasures.List("") {
		var hash archive.Hash
		copy(hash[:], row.Value.IdentityHash)
		if all[hash] = row.Value.UntilMs; d.applied[hash] < all[hash] {
			due[hash] = all[hash]
		}
	}
	if len(due) > 0 {
		if err := d.archive.Erase(s.ctx, due); err != nil {
			s.erasuresApplied.Store(false)
			return err
		}
	}
	d.applied = all
	return nil
}
