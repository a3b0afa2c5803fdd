package part

import (
	"net/netip"
	"slices"
	"strings"
	"unicode/utf8"

	"google.golang.org/protobuf/reflect/protoreflect"

	"maille/placement/state"
	pb "maille/proto/sessions"
)

const (
	// textSize limits a string, in bytes. It holds the longest identity and room name.
	textSize = 256
	// labelSize limits the strings of a Client and an Event, which the client chooses or causes.
	labelSize = 64
	// eventLimit keeps the latest events of a client that resumes again and again.
	eventLimit = 32
)

// Sanitize makes a part fit for storage: it masks the address, limits the size, and makes all strings valid UTF-8, without
// which the part could not be encoded.
func Sanitize(p *pb.Session) {
	p.Prefix = Prefix(p.Prefix)
	p.Events = slices.Delete(p.Events, 0, max(0, len(p.Events)-eventLimit))
	if len(p.AllowedRegions) > state.MaxRegions || slices.ContainsFunc(p.AllowedRegions, badRegion) {
		p.AllowedRegions = []string{"(none)"} // a token with a malformed restriction allows no region
	}
	truncate(p.ProtoReflect(), textSize)
	truncate(p.Client.ProtoReflect(), labelSize)
	for _, e := range p.Events {
		truncate(e.ProtoReflect(), labelSize)
	}
}

func badRegion(name string) bool { return len(name) > labelSize || !utf8.ValidString(name) }

// SanitizeSample is Sanitize for a sample.
func SanitizeSample(s *pb.Sample) { truncate(s.ProtoReflect(), textSize) }

func truncate(m protoreflect.Message, size int) {
	for field, value := range m.Range {
		if field.Kind() != protoreflect.StringKind || field.IsList() {
			continue
		}
		if s := value.String(); len(s) > size || !utf8.ValidString(s) {
			m.Set(field, protoreflect.ValueOfString(strings.Clone(strings.ToValidUTF8(s[:min(len(s), size)], ""))))
		}
	}
}

// Prefix returns the /24 or /48 of an address, which may have a port or a prefix length. It returns "" for other text.
func Prefix(address string) string {
	address, _, _ = strings.Cut(address, "/")
	addr, err := netip.ParseAddr(address)
	if err != nil {
		withPort, err := netip.ParseAddrPort(address)
		if err != nil {
			return ""
		}
		addr = withPort.Addr()
	}
	bits := 48
	if addr = addr.Unmap(); addr.Is4() {
		bits = 24
	}
	return netip.PrefixFrom(addr, bits).Masked().String()
}
