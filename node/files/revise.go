package files

import (
	"context"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/node/store"
	filespb "maille/proto/files"
)

// claimKind holds the latest claim of each document. A revision that takes longer than its Life fails.
var claimKind = store.Kind{
	Name: "document revisions", Prefix: "fileclaim/", MaxEntries: 50_000, MaxBytes: 8 << 20, Life: time.Hour,
}

// ErrContended means that another node has started to revise the same document.
var ErrContended = status.Error(codes.Aborted, "the document is being changed through another node")

// Revise runs a read-modify-write of a document's editions, which d identifies. It needs a quorum.
//
// check refuses a request that is already outdated. write sees every revision that has succeeded, and stores its result
// with the given Draft.Version. If Revise returns nil, no later revision can be unaware of that result.
func (s *Service) Revise(ctx context.Context, d Draft, check func() error, write func(version int64) error) error {
	key := originalKey(d.file())
	var written int64
	_, err := store.Transact(ctx, s.deps.Store, func(tx *store.Tx) (none struct{}, err error) {
		if err := tx.Lock(ctx, "document", d.Room); err != nil {
			return none, err
		}
		claim, _ := s.claims.Get(key)
		if written != 0 && claim.GetVersionNs() != written {
			return none, ErrContended
		}
		if written == 0 { // otherwise, the conflict was with another document
			if err := check(); err != nil {
				return none, err
			}
			claim = &filespb.Claim{VersionNs: s.NextVersion(d.Room, d.Group, claim.GetVersionNs())}
			if err := s.writeClaimed(ctx, tx, d, claim, write); err != nil {
				return none, err
			}
			written = claim.VersionNs
		}
		return none, s.claims.CommitIn(ctx, tx, key, claim) // fails if another node has claimed since
	})
	return err
}

func (s *Service) writeClaimed(
	ctx context.Context, tx *store.Tx, d Draft, claim *filespb.Claim, write func(version int64) error,
) error {
	if err := s.claims.CommitIn(ctx, tx, originalKey(d.file()), claim); err != nil {
		return err
	}
	if err := tx.AwaitApplied(ctx); err != nil {
		return err
	}
	if err := write(claim.VersionNs); err != nil {
		return err
	}
	d.Version = claim.VersionNs
	return s.AwaitCommit(ctx, d)
}
