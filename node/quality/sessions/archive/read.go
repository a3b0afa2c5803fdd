package archive

import (
	"cmp"
	"context"
	"slices"

	"go.etcd.io/bbolt"
	"google.golang.org/protobuf/proto"

	"maille/node/quality/sessions/part"
	pb "maille/proto/sessions"
)

func (a *Archive) newestFirst(sinceMS int64) []*segment {
	segments := a.since(sinceMS)
	slices.Reverse(segments)
	return segments
}

// Search returns the q.Limit greatest keys of the parts that match q and that accept approves, in descending order. If
// before is not empty, the keys are less than it. A part can match by an outdated checkpoint. accept gets only the
// briefFields of a part, and must not retain it.
func (a *Archive) Search(ctx context.Context, q *pb.ListRequest, before string, accept func(*pb.Session) bool) (keys []string, err error) {
	bucket, prefixes, limit := partsBucket, [][]byte{nil}, max(int(q.Limit), 1)
	if q.Identity != "" {
		bucket, prefixes = identityIndex, prefixesOf(q.Identity, q.MoreIdentities)
	} else if q.Room != "" {
		bucket, prefixes = roomIndex, prefixesOf(q.Room, q.MoreRooms)
	}
	if before = cmp.Or(before, afterAll); q.UntilMs != 0 {
		before = min(before, part.Key(&pb.Session{StartMs: q.UntilMs + 1}))
	}
	err = a.view(ctx, a.newestFirst(q.SinceMs), func(_ *segment, tx *bbolt.Tx) error {
		parts, brief := tx.Bucket(partsBucket), new(briefDecoder)
		for _, prefix := range prefixes {
			for key := range descend(tx.Bucket(bucket), prefix, before) {
				i, known := slices.BinarySearchFunc(keys, key, func(a, b string) int { return cmp.Compare(b, a) })
				if i == limit {
					break
				}
				p, err := brief.decode(parts.Get([]byte(key)))
				if err = cmp.Or(err, ctx.Err()); err != nil {
					return err
				}
				if !known && part.Matches(p, q) && accept(p) {
					keys = slices.Insert(keys[:min(len(keys), limit-1)], i, key)
				}
			}
		}
		return nil
	})
	return keys, err
}

func prefixesOf(first string, more []string) (prefixes [][]byte) {
	for _, name := range append([]string{first}, more...) {
		prefixes = append(prefixes, HashOf(name).prefix())
	}
	return prefixes
}

// partLimit caps the parts of one session on one node. A session gets another each time it returns to the node.
const partLimit = 32

// Parts returns the latest parts of the sessions with the given sids.
func (a *Archive) Parts(ctx context.Context, sids []string) (out []*pb.Session, err error) {
	found := make(map[string][]string) // keys by sid
	err = a.view(ctx, a.newestFirst(0), func(_ *segment, tx *bbolt.Tx) error {
		index, parts := tx.Bucket(sidIndex), tx.Bucket(partsBucket)
		for _, sid := range sids {
			for key := range descend(index, HashOf(sid).prefix(), afterAll) {
				if len(found[sid]) == partLimit || ctx.Err() != nil {
					break
				}
				p, err := readPart(parts, key)
				if err != nil {
					return err
				}
				if p.Sid == sid && !slices.Contains(found[sid], key) {
					out, found[sid] = append(out, p), append(found[sid], key)
				}
			}
		}
		return ctx.Err()
	})
	return out, err
}

// Samples returns the latest samples of some parts, up to about size bytes, in no particular order.
func (a *Archive) Samples(ctx context.Context, parts []*pb.Session, size int) (out []*pb.Sample, err error) {
	err = a.view(ctx, a.newestFirst(0), func(_ *segment, tx *bbolt.Tx) error {
		chunks := tx.Bucket(samplesBucket)
		for _, p := range parts {
			key := part.Key(p)
			if tx.Bucket(partsBucket).Get([]byte(key)) == nil {
				continue
			}
			for write := chunks.Sequence(); write > 0 && size > 0 && ctx.Err() == nil; write-- {
				value := chunks.Get(chunkKey(write, key))
				if value == nil {
					continue
				}
				samples, err := decodeChunk(value)
				if err != nil {
					return err
				}
				out, size = append(out, samples...), size-len(value)
			}
		}
		return ctx.Err()
	})
	return out, err
}

// Scan calls visit once for each part that matches q. visit gets only the briefFields, and must not retain the part.
func (a *Archive) Scan(ctx context.Context, q *pb.ListRequest, visit func(*pb.Session)) error {
	var brief briefDecoder
	live := make(map[string]*pb.Session) // a later segment may have a newer checkpoint of these
	err := a.view(ctx, a.since(q.SinceMs), func(_ *segment, tx *bbolt.Tx) error {
		return tx.Bucket(partsBucket).ForEach(func(key, value []byte) error {
			p, err := brief.decode(value)
			if err = cmp.Or(err, ctx.Err()); err != nil || !part.Matches(p, q) {
				return err
			}
			if p.Live {
				live[part.Key(p)] = proto.CloneOf(p)
			} else {
				delete(live, string(key))
				visit(p)
			}
			return nil
		})
	})
	for _, p := range live {
		visit(p)
	}
	return err
}
