package api

import (
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protopath"
	"google.golang.org/protobuf/reflect/protorange"
	"google.golang.org/protobuf/reflect/protoreflect"

	"maille/node/limits/valuelimit"
)

// The content types of the Twirp protocol.
const (
	jsonType     = "application/json"
	protobufType = "application/protobuf"
)

func decode(contentType string, body []byte, request proto.Message) error {
	descriptor := request.ProtoReflect().Descriptor()
	var values int
	var unmarshal func([]byte, proto.Message) error
	if contentType == jsonType {
		values, unmarshal = valuelimit.CountJSON(body), protojson.UnmarshalOptions{DiscardUnknown: true}.Unmarshal
	} else {
		values, unmarshal = valuelimit.CountProtobuf(body, descriptor), proto.Unmarshal
	}
	if values > valuelimit.Max {
		return refuse(tooLarge, "the request has more than %d fields and list elements", valuelimit.Max)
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
