package archive

import (
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"

	pb "maille/proto/sessions"
)

// briefFields has a bit for the number of each field that searches and rankings use.
var briefFields = func() (set uint64) {
	fields := new(pb.Session).ProtoReflect().Descriptor().Fields()
	for _, name := range []protoreflect.Name{
		"sid", "identity", "user", "room", "room_sid", "start_ms", "end_ms", "live", "join_failure", "allowed_regions", "region", "prefix", "label", "totals", "findings",
	} {
		set |= 1 << fields.ByName(name).Number()
	}
	return set
}()

// briefDecoder decodes only the briefFields of a part, because allocations dominate a scan of all sessions.
type briefDecoder struct {
	buffer []byte
	part   pb.Session
}

// decode returns a part that is valid until the next call.
func (d *briefDecoder) decode(value []byte) (*pb.Session, error) {
	d.buffer = d.buffer[:0]
	for len(value) > 0 {
		number, _, n := protowire.ConsumeField(value)
		if n < 0 || len(value) > maxEntrySize {
			return nil, errCorrupt
		}
		if briefFields>>number&1 == 1 {
			d.buffer = append(d.buffer, value[:n]...)
		}
		value = value[n:]
	}
	return &d.part, decode(d.buffer, &d.part)
}
