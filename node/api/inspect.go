package api

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// findingLimit is the number of ignored fields that are reported for one request. Real requests have a few.
const findingLimit = 32

// finding is a part of a request that has no effect.
type finding struct {
	// path has the names of the fields from the request down, without list indexes. It never contains a value, except
	// the name of a declared enum value.
	path   string
	advice string
}

// inspection is the result of comparing a request with what nodes implement.
type inspection struct {
	ignored []finding
	refusal error // the first reason to refuse the request, as a gRPC status error
}

// inspect finds the unknown and unimplemented parts of a request. source is the JSON from which the request was decoded,
// or nil.
func inspect(request proto.Message, source []byte) *inspection {
	in := new(inspection)
	if source != nil {
		var document any
		decoder := json.NewDecoder(bytes.NewReader(source))
		decoder.UseNumber()
		_ = decoder.Decode(&document) // protojson has accepted it
		in.jsonObject("", request.ProtoReflect().Descriptor(), document)
	}
	in.message("", request.ProtoReflect())
	return in
}

// CheckImplemented returns a gRPC status error if m uses an option that the API refuses. It is for requests that do not
// arrive through a Handler.
func CheckImplemented(m proto.Message) error { return inspect(m, nil).refusal }

func (in *inspection) ignore(path, advice string) {
	if f := (finding{path, advice}); len(in.ignored) < findingLimit && !slices.Contains(in.ignored, f) {
		in.ignored = append(in.ignored, f)
	}
}

func (in *inspection) refuse(code codes.Code, format string, a ...any) {
	if in.refusal == nil {
		in.refusal = status.Errorf(code, format, a...)
	}
}

func (in *inspection) gap(path string, g gap) {
	if g.refused {
		in.refuse(codes.Unimplemented, "%s is not supported: %s", path, g.advice)
	} else {
		in.ignore(path, g.advice)
	}
}

// unknown reports a field or value that the type does not declare.
func (in *inspection) unknown(path, what string, t protoreflect.Descriptor) {
	if strict[t.FullName()] {
		in.refuse(codes.InvalidArgument, "%s: %s has no such %s; correct or remove it", path, t.Name(), what)
	} else {
		in.ignore(path, fmt.Sprintf("%s has no such %s in this version", t.Name(), what))
	}
}

// opaque reports whether the contents of a message are not inspected: it is a well-known type, or it stands for an
// unimplemented option and declares no fields.
func opaque(d protoreflect.MessageDescriptor) bool {
	return d.ParentFile().Package() != "livekit" || d.Fields().Len() == 0
}

// message inspects a decoded message. prefix is empty or ends with a dot.
func (in *inspection) message(prefix string, m protoreflect.Message) {
	d := m.Descriptor()
	if opaque(d) {
		return
	}
	for b := m.GetUnknown(); len(b) > 0; {
		number, _, size := protowire.ConsumeField(b)
		if size < 0 {
			break
		}
		in.unknown(fmt.Sprintf("%s#%d", prefix, number), "field", d)
		b = b[size:]
	}
	for i := range d.Fields().Len() {
		f := d.Fields().Get(i)
		g, isGap := gapOfField(f)
		switch path := prefix + string(f.Name()); {
		case isGap:
			if m.Has(f) && (g.implemented == 0 || m.Get(f).Int() != g.implemented) {
				in.gap(path, g)
			}
		case !m.Has(f) || f.IsMap(): // all maps hold strings
		case f.IsList():
			for list, j := m.Get(f).List(), 0; j < list.Len(); j++ {
				in.value(path, f, list.Get(j))
			}
		default:
			in.value(path, f, m.Get(f))
		}
	}
}

func (in *inspection) value(path string, f protoreflect.FieldDescriptor, v protoreflect.Value) {
	switch {
	case f.Message() != nil:
		in.message(path+".", v.Message())
	case f.Enum() != nil:
		if value := f.Enum().Values().ByNumber(v.Enum()); value == nil {
			// The method still sees the number, and refuses it where that matters.
			in.ignore(path, fmt.Sprintf("%s has no such value in this version", f.Enum().Name()))
		} else if g, ok := gapOfValue(f, value.Name()); ok {
			in.gap(path+"="+string(value.Name()), g)
		}
	}
}

// fieldName matches the JSON keys that are safe to log. Any other key may be a misplaced value.
var fieldName = regexp.MustCompile(`^[A-Za-z][A-Za-z0-9_]{0,39}$`)

// jsonObject finds what protojson has discarded: unknown fields and unknown enum names.
func (in *inspection) jsonObject(prefix string, d protoreflect.MessageDescriptor, value any) {
	object, _ := value.(map[string]any)
	if opaque(d) {
		return
	}
	for _, key := range slices.Sorted(maps.Keys(object)) {
		f := d.Fields().ByJSONName(key)
		if f == nil {
			f = d.Fields().ByTextName(key)
		}
		switch {
		case object[key] == nil:
		case f == nil && fieldName.MatchString(key):
			in.unknown(prefix+key, "field", d)
		case f == nil:
			in.unknown(prefix+"?", "field", d)
		case !f.IsMap():
			in.jsonValue(prefix+string(f.Name()), f, object[key])
		}
	}
}

func (in *inspection) jsonValue(path string, f protoreflect.FieldDescriptor, value any) {
	switch v := value.(type) {
	case []any:
		for _, element := range v {
			in.jsonValue(path, f, element)
		}
	case string:
		if e := f.Enum(); e != nil && e.Values().ByName(protoreflect.Name(v)) == nil {
			in.unknown(path, "value", e)
		}
	case map[string]any:
		if f.Message() != nil {
			in.jsonObject(path+".", f.Message(), v)
		}
	}
}
