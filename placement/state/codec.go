package state

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	meshpb "maille/proto/mesh"
)

// An encoded state consists of a magic number (4 bytes), the CRC32C of the body (4 bytes, big endian), and the body,
// which is a deterministically encoded StateSnapshot.
const headerSize = 8

var magic = [4]byte{'m', 'l', 's', '1'}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// ErrCorrupt indicates that the data is not a valid encoded state.
var ErrCorrupt = errors.New("state: corrupt snapshot")

// WithEntries returns a copy of s with those of the given entries that are newer than its own, whatever its format. It is
// for backups.
func (s *State) WithEntries(list []*meshpb.Entry) *State {
	next := *s
	for _, e := range list {
		if Newer(e, next.Entry(e.Key)) {
			next.entries = next.entries.with(e)
		}
	}
	return &next
}

// Encode encodes s. Equal states have equal encodings.
func (s *State) Encode() []byte {
	body, err := proto.MarshalOptions{Deterministic: true}.MarshalAppend(make([]byte, headerSize), &meshpb.StateSnapshot{
		Epoch: s.epoch,
		Index: s.index,
		Rooms: slices.Collect(s.Rooms()),
		Nodes: s.nodes,

		Format:    s.format,
		Importers: s.importers,
		Entries:   slices.Collect(s.Entries()),
	})
	if err != nil {
		// Encoding only fails for strings that are not valid UTF-8, which validName rejects.
		panic(fmt.Sprintf("state: encode: %v", err))
	}
	copy(body, magic[:])
	binary.BigEndian.PutUint32(body[4:], crc32.Checksum(body[headerSize:], castagnoli))
	return body
}

// Decode decodes the result of Encode. It returns ErrCorrupt if the checksum, the sort order or an epoch is invalid.
func Decode(b []byte) (*State, error) {
	if len(b) < headerSize || [4]byte(b[:4]) != magic {
		return nil, fmt.Errorf("%w: missing header", ErrCorrupt)
	}
	if binary.BigEndian.Uint32(b[4:]) != crc32.Checksum(b[headerSize:], castagnoli) {
		return nil, fmt.Errorf("%w: checksum mismatch", ErrCorrupt)
	}
	var snap meshpb.StateSnapshot
	if err := proto.Unmarshal(b[headerSize:], &snap); err != nil {
		return nil, fmt.Errorf("%w: %v", ErrCorrupt, err)
	}
	s := &State{epoch: snap.GetEpoch(), index: snap.GetIndex(), nodes: snap.GetNodes()}
	if !ordered(snap.GetRooms(), (*meshpb.Room).GetName) || !ordered(s.nodes, (*meshpb.NodeRecord).GetName) {
		return nil, fmt.Errorf("%w: rooms or nodes are not sorted", ErrCorrupt)
	}
	if s.format, s.importers = snap.GetFormat(), snap.GetImporters(); s.format > Format {
		return nil, fmt.Errorf("state: the snapshot has store format %d, which needs a newer release", s.format)
	}
	if !ordered(snap.GetEntries(), (*meshpb.Entry).GetKey) {
		return nil, fmt.Errorf("%w: entries are not sorted", ErrCorrupt)
	}
	if len(snap.GetEntries()) > 0 {
		s.entries = newEntries(snap.GetEntries())
	}
	for _, r := range snap.GetRooms() {
		s.setRoom(r.GetName(), r)
		if r.GetEpoch() == 0 || r.GetEpoch() > s.epoch {
			return nil, fmt.Errorf("%w: room %q has epoch %d, want 1 to %d", ErrCorrupt, r.GetName(), r.GetEpoch(), s.epoch)
		}
	}
	return s, nil
}

func ordered[T any](items []*T, name func(*T) string) bool {
	prev, strict := "", true
	for i, t := range items {
		strict = strict && (i == 0 || strings.Compare(prev, name(t)) < 0)
		prev = name(t)
	}
	return strict && !slices.Contains(items, nil)
}
