package integration

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"
)

// mutation sets one field of a request to a boundary value.
type mutation struct {
	path  []protoreflect.FieldDescriptor // through a list, it leads to the first element
	value string                         // describes the value
	set   func(s *stage, parent protoreflect.Message)
}

func (m mutation) field() protoreflect.FieldDescriptor { return m.path[len(m.path)-1] }

func (m mutation) String() string {
	var names []string
	for _, f := range m.path {
		names = append(names, string(f.Name()))
	}
	return strings.Join(names, ".") + "=" + m.value
}

// deprecated reports whether the path leads through a field that a newer field of the request overrides.
func (m mutation) deprecated() bool {
	return slices.ContainsFunc(m.path[:len(m.path)-1], func(f protoreflect.FieldDescriptor) bool {
		return f.Options().(*descriptorpb.FieldOptions).GetDeprecated()
	})
}

// apply changes the request. It fills in missing parents with valid examples, so that only one field is unusual.
func (m mutation) apply(s *stage, request proto.Message) {
	parent := request.ProtoReflect()
	for _, f := range m.path[:len(m.path)-1] {
		if !parent.Has(f) {
			setFirst(parent, f, s.exampleFor(parent, f))
		}
		parent = first(parent, f).Message()
	}
	m.set(s, parent)
}

// first returns the value of a field or of its first element.
func first(m protoreflect.Message, f protoreflect.FieldDescriptor) protoreflect.Value {
	if f.IsList() {
		return m.Get(f).List().Get(0)
	}
	return m.Get(f)
}

func setFirst(m protoreflect.Message, f protoreflect.FieldDescriptor, v protoreflect.Value) {
	if f.IsList() {
		m.Clear(f)
		m.Mutable(f).List().Append(v)
	} else {
		m.Set(f, v)
	}
}

func zeroFor(m protoreflect.Message, f protoreflect.FieldDescriptor) protoreflect.Value {
	if f.IsList() {
		return m.NewField(f).List().NewElement()
	}
	return m.NewField(f)
}

// exampleFor returns the current value of a field or list element, or else a valid one.
func (s *stage) exampleFor(m protoreflect.Message, f protoreflect.FieldDescriptor) protoreflect.Value {
	if m.Has(f) {
		return first(m, f)
	}
	if f.Name() == "websocket_url" {
		return protoreflect.ValueOfString("ws://" + s.ip + ":8000/audio")
	}
	for _, e := range s.examples() {
		if e.ProtoReflect().Descriptor() == f.Message() {
			return protoreflect.ValueOfMessage(e.ProtoReflect())
		}
	}
	return zeroFor(m, f)
}

// boundaryTexts are tried alone, and appended to a field's valid value. The lengths exceed the limits for names,
// attributes and metadata.
var boundaryTexts = []struct{ name, text string }{
	{"empty", ""},
	{"space", " "},
	{"newline", "a\r\n" + injectedHeader + ": 1\n#EXT-X-ENDLIST"},
	{"NUL", "a\x00\x1b[2J"},
	{"traversal", "x/../../../../escaped"},
	{"template", "{room_name}{time}{x%s%n%d${a}{{"},
	{"punctuation", `-<"'\;,:@?#&=*[|>`},
	{"Unicode", "é\u202e\U0001F600\ufffd"},
	{"257 bytes", strings.Repeat("9", 257)},
	{"5 kB", strings.Repeat("a", 5_000)},
	{"70 kB", strings.Repeat("a", 70_000)},
	{"600 kB", strings.Repeat("a", 600_000)},
}

// boundaryNumbers returns the boundary values of a field that is neither text nor a message.
func boundaryNumbers(f protoreflect.FieldDescriptor) []any {
	switch f.Kind() {
	case protoreflect.BoolKind:
		return []any{false, true}
	case protoreflect.EnumKind:
		values := f.Enum().Values()
		out := []any{protoreflect.EnumNumber(-1), values.Get(values.Len()-1).Number() + 1, protoreflect.EnumNumber(math.MaxInt32)}
		for i := range values.Len() {
			out = append(out, values.Get(i).Number())
		}
		return out
	case protoreflect.Int32Kind:
		return []any{int32(0), int32(1), int32(2), int32(3), int32(-1), int32(math.MinInt32), int32(math.MaxInt32)}
	case protoreflect.Uint32Kind:
		return []any{uint32(0), uint32(1), uint32(2), uint32(math.MaxInt32 + 1), uint32(math.MaxUint32)}
	case protoreflect.Int64Kind:
		return []any{int64(0), int64(1), int64(2), int64(-1), int64(math.MinInt64), int64(math.MaxInt64)}
	case protoreflect.DoubleKind:
		return []any{0.0, 1.0, 2.0, -1.0, math.SmallestNonzeroFloat64, math.MaxFloat64, math.Inf(1), math.Inf(-1), math.NaN()}
	}
	panic(fmt.Sprintf("add boundary values for %s, of kind %s", f.FullName(), f.Kind()))
}

// manyElements is the length of a long list or map.
const manyElements = 1001

// mutationsOf returns the mutations of all fields of a message, at any depth.
func mutationsOf(message protoreflect.MessageDescriptor, parents ...protoreflect.FieldDescriptor) (out []mutation) {
	for i := range message.Fields().Len() {
		f := message.Fields().Get(i)
		path := append(slices.Clone(parents), f)
		add := func(value string, set func(*stage, protoreflect.Message)) {
			out = append(out, mutation{path, value, set})
		}
		if f.IsList() {
			add("many", func(s *stage, m protoreflect.Message) {
				for v := s.exampleFor(m, f); m.Get(f).List().Len() < manyElements; {
					m.Mutable(f).List().Append(v)
				}
			})
		}
		if f.HasPresence() || f.IsList() {
			add("absent", func(_ *stage, m protoreflect.Message) { m.Clear(f) })
		}
		switch {
		case f.IsMap():
			mapMutations(f, add)
		case f.Message() != nil:
			add("empty", func(_ *stage, m protoreflect.Message) { setFirst(m, f, zeroFor(m, f)) })
			add("example", func(s *stage, m protoreflect.Message) { setFirst(m, f, s.exampleFor(m, f)) })
			out = append(out, mutationsOf(f.Message(), path...)...)
		case f.Kind() == protoreflect.StringKind || f.Kind() == protoreflect.BytesKind:
			textMutations(f, add)
		default:
			for _, v := range boundaryNumbers(f) {
				add(fmt.Sprint(v), func(_ *stage, m protoreflect.Message) { setFirst(m, f, protoreflect.ValueOf(v)) })
			}
		}
	}
	return out
}

type addMutation func(value string, set func(*stage, protoreflect.Message))

func textMutations(f protoreflect.FieldDescriptor, add addMutation) {
	for _, b := range boundaryTexts {
		if f.Kind() == protoreflect.BytesKind {
			add(b.name, func(_ *stage, m protoreflect.Message) { m.Set(f, protoreflect.ValueOfBytes([]byte(b.text))) })
			continue
		}
		if b.text != "" || f.FullName() != "livekit.S3Upload.endpoint" { // an empty endpoint means AWS, which is not ours
			add(b.name, func(_ *stage, m protoreflect.Message) { setFirst(m, f, protoreflect.ValueOfString(b.text)) })
		}
		add("valid+"+b.name, func(s *stage, m protoreflect.Message) {
			setFirst(m, f, protoreflect.ValueOfString(s.exampleFor(m, f).String()+b.text))
		})
	}
}

func mapMutations(f protoreflect.FieldDescriptor, add addMutation) {
	put := func(m protoreflect.Message, key, value string) {
		m.Mutable(f).Map().Set(protoreflect.ValueOfString(key).MapKey(), protoreflect.ValueOfString(value))
	}
	const valid = "X-Account" // a name for a header, an attribute or a tag
	for _, b := range boundaryTexts {
		add("key "+b.name, func(_ *stage, m protoreflect.Message) { put(m, b.text, valid) })
		add("value "+b.name, func(_ *stage, m protoreflect.Message) { put(m, valid, b.text) })
	}
	add("many", func(_ *stage, m protoreflect.Message) {
		for i := range manyElements {
			put(m, fmt.Sprint(valid, i), valid)
		}
	})
}
