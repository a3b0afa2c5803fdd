package api

import (
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protopath"
	"google.golang.org/protobuf/reflect/protorange"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// The content types of the Twirp protocol.
const (
	jsonType     = "application/json"
	protobufType = "application/protobuf"
)

// valueLimit limits the fields and list elements of a request. An empty element is 2 bytes long but decodes to about
// 100, so MaxBody alone would allow 500 MB. The largest valid set of attributes has about 70,000 values.
const valueLimit = 100_000

func decode(contentType string, body []byte, request proto.Message) error {
	descriptor := request.ProtoReflect().Descriptor()
	var values int
	var unmarshal func([]byte, proto.Message) error
	if contentType == jsonType {
		values, unmarshal = countJSON(body), protojson.UnmarshalOptions{DiscardUnknown: true}.Unmarshal
	} else {
		values, unmarshal = countProtobuf(body, descriptor), proto.Unmarshal
	}
	if values > valueLimit {
		return refuse(tooLarge, "the request has more than %d fields and list elements", valueLimit)
	}
	err := unmarshal(body, request)
	if err == nil {
		err = checkTimes(request)
	}
	if err != nil {
		return refuse(malformed, "the request is not a valid %s: %v", descriptor.Name(), err)
	}
	return nil
}

// checkTimes rejects an invalid Duration or Timestamp. Protobuf can carry one but JSON cannot, so storing it would break
// every JSON response that lists it.
func checkTimes(request proto.Message) error {
	return protorange.Range(request.ProtoReflect(), func(p protopath.Values) error {
		if m, ok := p.Index(-1).Value.Interface().(protoreflect.Message); ok {
			if v, ok := m.Interface().(interface{ CheckValid() error }); ok {
				return v.CheckValid()
			}
		}
		return nil
	})
}

func encode(contentType string, answer proto.Message) ([]byte, error) {
	if contentType == jsonType {
		return protojson.MarshalOptions{UseProtoNames: true, EmitUnpopulated: true}.Marshal(answer)
	}
	return proto.Marshal(answer)
}

// countJSON returns an upper bound on the number of values inside a JSON document.
func countJSON(b []byte) (n int) {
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

// countProtobuf returns the number of fields in an encoded message, up to its first syntax error. The recursion is
// shallow, because no request type contains itself.
func countProtobuf(b []byte, message protoreflect.MessageDescriptor) (n int) {
	for len(b) > 0 {
		number, kind, size := protowire.ConsumeField(b)
		if size < 0 {
			break
		}
		if f := message.Fields().ByNumber(number); f != nil && f.Message() != nil && kind == protowire.BytesType {
			_, _, tag := protowire.ConsumeTag(b)
			inner, _ := protowire.ConsumeBytes(b[tag:])
			n += countProtobuf(inner, f.Message())
		}
		n, b = n+1, b[size:]
	}
	return n
}
