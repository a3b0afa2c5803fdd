// Package valuelimit counts the values of an encoded message before it is decoded. A limit on bytes does not limit the
// cost of decoding: an empty list element is 2 bytes long but decodes to about 100.
package valuelimit

import (
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// Max limits the fields and list elements of a message. The largest valid set of attributes has about 70,000, and the
// state of a client that resumes in a room of 20,000 up to 80,000.
const Max = 100_000

// CountJSON returns an upper bound on the number of values inside a JSON document.
func CountJSON(b []byte) (n int) {
	inString := false
	for i := 0; i < len(b); i++ {
		switch c := b[i]; {
		case c == '\\':
			i++
		case c == '"':
			inString = !inString
		case !inString && (c == ',' || c == '[' || c == '{'):
			n++
		}
	}
	return n
}

// CountProtobuf returns an upper bound on the number of values in an encoded message, up to its first syntax error. It
// stops counting beyond Max. The recursion is shallow, because no message type of the protocol contains itself.
func CountProtobuf(b []byte, message protoreflect.MessageDescriptor) (n int) {
	for len(b) > 0 && n <= Max {
		number, kind, size := protowire.ConsumeField(b)
		if size < 0 {
			break
		}
		if f := message.Fields().ByNumber(number); f != nil && kind == protowire.BytesType {
			_, _, tag := protowire.ConsumeTag(b)
			inner, _ := protowire.ConsumeBytes(b[tag:])
			switch {
			case f.Message() != nil:
				n += CountProtobuf(inner, f.Message())
			case f.IsList() && f.Kind() != protoreflect.StringKind && f.Kind() != protoreflect.BytesKind:
				n += len(inner) // packed numbers, of at least one byte each
			}
		}
		n, b = n+1, b[size:]
	}
	return n
}
