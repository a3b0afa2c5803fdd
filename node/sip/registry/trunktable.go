package registry

import (
	"context"
	"crypto/rand"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/timestamppb"

	"maille/node/config"
	"maille/node/store"
	"maille/proto/livekit"
)

// storedTrunk is an inbound or outbound trunk.
type storedTrunk interface {
	*livekit.SIPInboundTrunkInfo | *livekit.SIPOutboundTrunkInfo
	proto.Message
	listedTrunk
	GetAuthUsername() string
}

// trunkFields points to the fields of a trunk that trunkTable sets. Generated messages have no setters.
type trunkFields struct {
	id, password         *string
	createdAt, updatedAt **timestamppb.Timestamp
}

// trunkTable implements the API for the trunks of one direction. U is the message for a partial update.
type trunkTable[T storedTrunk, U any] struct {
	*store.Table[T]
	registry *Registry
	fields   func(T) trunkFields
	check    func(old, t T) error // old is nil for a new trunk
	apply    func(T, *U) (T, error)
}

func newTrunkTable[T storedTrunk, U any](r *Registry, kind store.Kind, fields func(T) trunkFields, check func(old, t T) error, apply func(T, *U) (T, error)) *trunkTable[T, U] {
	return &trunkTable[T, U]{store.NewTable[T](r.store, kind, nil), r, fields, check, apply}
}

func (tt *trunkTable[T, U]) create(ctx context.Context, t T) (T, error) {
	if err := tt.registry.requireUnscoped(ctx); err != nil {
		return nil, err
	}
	if t == nil {
		return nil, invalid("trunk is missing")
	}
	f := tt.fields(t)
	*f.id, *f.createdAt = "ST_"+rand.Text()[:12], timestamppb.Now()
	return store.Transact(ctx, tt.registry.store, func(tx *store.Tx) (T, error) { return tt.save(ctx, tx, nil, t) })
}

// update replaces a trunk or, if replacement is nil, applies changes to it.
func (tt *trunkTable[T, U]) update(ctx context.Context, id string, replacement T, changes *U) (T, error) {
	if err := tt.registry.requireUnscoped(ctx); err != nil {
		return nil, err
	}
	return store.Transact(ctx, tt.registry.store, func(tx *store.Tx) (T, error) {
		if err := tx.Lock(ctx, idLocks, id); err != nil {
			return nil, err
		}
		old, err := tt.usable(nil, id)
		if err != nil {
			return nil, err
		}
		t := proto.CloneOf(replacement)
		if t == nil {
			if changes == nil {
				return nil, invalid("set replace to the whole trunk, or update to the fields that change")
			}
			if t, err = tt.apply(proto.CloneOf(old), changes); err != nil {
				return nil, err
			}
		}
		f, stored := tt.fields(t), tt.fields(old)
		*f.id, *f.createdAt = *stored.id, *stored.createdAt
		// Responses omit the password, so a client that sends back a trunk it received must not erase it.
		if *f.password == "" && t.GetAuthUsername() == old.GetAuthUsername() {
			*f.password = *stored.password
		}
		return tt.save(ctx, tx, old, t)
	})
}

// save validates and stores a trunk, and returns it without its password.
func (tt *trunkTable[T, U]) save(ctx context.Context, tx *store.Tx, old, t T) (T, error) {
	if err := tt.check(old, t); err != nil {
		return nil, err
	}
	f := tt.fields(t)
	*f.updatedAt = timestamppb.Now()
	if err := tt.CommitIn(ctx, tx, *f.id, t); err != nil {
		return nil, err
	}
	*f.password = ""
	return t, nil
}

// usable reads a trunk that scope can use, including its password, which must never appear in a response.
func (tt *trunkTable[T, U]) usable(scope *config.Scope, id string) (T, error) {
	t, ok := tt.Get(id)
	if !ok || !scope.AllowsTrunk(id, t.GetName()) {
		return nil, status.Errorf(codes.NotFound, "requested sip trunk does not exist: %.64q", id)
	}
	return t, nil
}

// show returns a trunk that the API call's key can use, without its password.
func (tt *trunkTable[T, U]) show(ctx context.Context, id string) (T, error) {
	t, err := tt.usable(tt.registry.Scope(ctx), id)
	if err == nil {
		*tt.fields(t).password = ""
	}
	return t, err
}

// showAll is like show for the trunks that match a list request.
func (tt *trunkTable[T, U]) showAll(ctx context.Context, ids, numbers []string, page *livekit.Pagination) []T {
	trunks := filterTrunks(values(tt.List("")), tt.registry.Scope(ctx), ids, numbers, page)
	for _, t := range trunks {
		*tt.fields(t).password = ""
	}
	return trunks
}
