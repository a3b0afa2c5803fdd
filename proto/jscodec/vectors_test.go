package main

import (
	"encoding/hex"
	"encoding/json"
	"flag"
	"fmt"
	"math"
	"os"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"maille/proto/livekit"
)

const vectorsFile = "../../node/web/page/test/testdata/protobuf.jsonl"

var write = flag.Bool("write", false, "regenerate "+vectorsFile)

// vector records what Go's protobuf makes of some bytes. node/web/page/test/codec.test.mjs requires the same of the
// page, in both directions. Bytes are in hex.
type vector struct {
	Name  string `json:"name"`
	Root  string `json:"root"`
	Input string `json:"input"`
	// Decoded is nil if the input is malformed.
	Decoded map[string]any `json:"decoded"`
	// Encoded is the encoding of Decoded, if that differs from Input.
	Encoded *string `json:"encoded,omitempty"`
	// Prefixes are the lengths at which the input can be cut without becoming malformed.
	Prefixes []int `json:"prefixes"`
}

func TestVectors(t *testing.T) {
	var lines strings.Builder
	out := json.NewEncoder(&lines)
	for _, root := range roots {
		for _, in := range slices.Concat(everyField(t, root.message), edgeCases(t)[root.name]) {
			if err := out.Encode(newVector(t, root.name, root.message, in)); err != nil {
				t.Fatal(err)
			}
		}
	}
	if *write {
		if err := os.WriteFile(vectorsFile, []byte(lines.String()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	expectFile(t, vectorsFile, lines.String())
}

type input struct{ name, bytes string }

func marshal(t *testing.T, m proto.Message) string {
	t.Helper()
	b, err := proto.MarshalOptions{Deterministic: true}.Marshal(m)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

func newVector(t *testing.T, root string, like proto.Message, in input) vector {
	m, b := like.ProtoReflect().New().Interface(), []byte(in.bytes)
	v := vector{Name: in.name, Root: root, Input: hex.EncodeToString(b)}
	for n := range b {
		if proto.Unmarshal(b[:n], m) == nil {
			v.Prefixes = append(v.Prefixes, n)
		}
	}
	if proto.Unmarshal(b, m) != nil {
		return v
	}
	v.Decoded = asOnPage(m.ProtoReflect())
	if again := marshal(t, m); again != in.bytes {
		v.Encoded = new(hex.EncodeToString([]byte(again)))
	}
	return v
}

// asOnPage returns the object that the page must decode, and removes the unknown fields that it must skip.
func asOnPage(m protoreflect.Message) map[string]any {
	object := make(map[string]any)
	if info, ok := m.Interface().(*livekit.ParticipantInfo); ok {
		object["node"], object["chatNotes"] = livekit.NodeOf(info), livekit.HasChatNotes(info)
	} else {
		m.SetUnknown(nil)
	}
	for _, f := range usedFields(m.Descriptor()) {
		switch v := m.Get(f); {
		case f.IsMap():
			entries := make(map[string]string)
			for key, value := range v.Map().Range {
				entries[key.String()] = value.String()
			}
			object[f.JSONName()] = entries
		case f.IsList():
			list := []any{}
			for i := range v.List().Len() {
				list = append(list, valueOnPage(v.List().Get(i)))
			}
			object[f.JSONName()] = list
		case m.Has(f) || !f.HasPresence():
			object[f.JSONName()] = valueOnPage(v)
		}
	}
	return object
}

func valueOnPage(v protoreflect.Value) any {
	switch v := v.Interface().(type) {
	case protoreflect.Message:
		return asOnPage(v)
	case []byte:
		return map[string]string{"$bytes": hex.EncodeToString(v)}
	default:
		return v
	}
}

// everyField returns a message for each member of the root's oneof. Together, they set every field outside the oneofs.
func everyField(t *testing.T, root proto.Message) (inputs []input) {
	filled := make(map[protoreflect.FullName]bool)
	for _, member := range usedFields(root.ProtoReflect().Descriptor()) {
		if inOneof(member) {
			m := root.ProtoReflect().New()
			fill(m, filled)
			set(m, member, filled)
			inputs = append(inputs, input{member.JSONName(), marshal(t, m.Interface())})
		}
	}
	return inputs
}

// fill sets the fields outside the oneof that no earlier message has set.
func fill(m protoreflect.Message, filled map[protoreflect.FullName]bool) {
	for _, f := range usedFields(m.Descriptor()) {
		if !filled[f.FullName()] && !inOneof(f) {
			set(m, f, filled)
		}
	}
	if info, ok := m.Interface().(*livekit.ParticipantInfo); ok {
		livekit.SetNode(info, "paris")
		livekit.AddChatNotes(info)
	}
}

func set(m protoreflect.Message, f protoreflect.FieldDescriptor, filled map[protoreflect.FullName]bool) {
	filled[f.FullName()] = true
	switch {
	case f.IsMap():
		for _, key := range []string{"", "__proto__", "constructor", "é"} {
			m.Mutable(f).Map().Set(protoreflect.ValueOf(key).MapKey(), protoreflect.ValueOf(key))
		}
	case f.IsList() && f.Message() != nil:
		fill(m.Mutable(f).List().AppendMutable().Message(), filled)
	case f.IsList():
		list := m.Mutable(f).List()
		list.Append(sample(f))
		list.Append(list.NewElement())
	case f.Message() != nil:
		fill(m.Mutable(f).Message(), filled)
	default:
		m.Set(f, sample(f))
	}
}

// sample returns a value that only the field's own type can carry.
func sample(f protoreflect.FieldDescriptor) protoreflect.Value {
	n := f.Number()
	return protoreflect.ValueOf(map[protoreflect.Kind]any{
		protoreflect.BoolKind:   true,
		protoreflect.BytesKind:  []byte{0, 255, byte(n)},
		protoreflect.EnumKind:   -protoreflect.EnumNumber(n),
		protoreflect.FloatKind:  float32(n) - 0.625,
		protoreflect.Int32Kind:  math.MinInt32 + int32(n),
		protoreflect.Int64Kind:  -1<<53 + int64(n),
		protoreflect.StringKind: string(f.Name()),
		protoreflect.Uint32Kind: math.MaxUint32 - uint32(n),
		protoreflect.Uint64Kind: 1<<63 + uint64(n)<<32,
	}[f.Kind()])
}

// nested returns a length-delimited field.
func nested(number protowire.Number, content string) string {
	return string(protowire.AppendString(protowire.AppendTag(nil, number, protowire.BytesType), content))
}

// edgeCases returns inputs by the name of their root. Most are written by hand, because Go would not produce them.
func edgeCases(t *testing.T) map[string][]input {
	respond := func(m proto.Message) string { return marshal(t, livekit.Respond(m)) }
	participant := func(fields string) string { return nested(5, nested(1, fields)) }
	const ones = "\xff\xff\xff\xff\xff\xff\xff\xff\xff"
	responses := []input{
		{"nothing", ""},
		{"zero in a oneof", "\x90\x01\x00"},
		{"empty string in a oneof", nested(16, "")},
		{"long string", nested(16, strings.Repeat("t", 200))},
		{"short string that is not ASCII", nested(16, "Zoé 👍")},
		{"byte order mark", nested(16, "\ufeffa")},
		{"oneof within a message", respond(&livekit.RequestResponse{
			Request: &livekit.RequestResponse_AddTrack{AddTrack: &livekit.AddTrackRequest{Cid: "c"}},
		})},
		{"unknown fields", "\xf8\x07" + ones + "\x01\xf9\x0712345678\xfd\x071234" + nested(127, "x") + nested(16, "t")},
		{"unknown nested groups", "\xfb\x07\x08\x01\x13\x14\xfc\x07" + nested(16, "t")},
		{"known field with another wire type", nested(18, "x") + "\x08\x01"},
		{"two members of a oneof", nested(16, "t") + "\x90\x01\x07"},
		{"message in two parts", nested(20, "\x08\x01\x10\x02") + nested(20, "\x10\x03")},
		{"packed and unpacked list", participant(nested(11, "\x48\x01"+nested(9, "\x02\x04")+"\x48\x03"))},
		{"incomplete map entries", participant(nested(15, nested(1, "k")) + nested(15, nested(2, "v")))},
		{"repeated map key", participant(nested(15, nested(1, "k")) + nested(15, nested(2, "v")+nested(1, "k")))},
		{"negative enum in 5 bytes", nested(8, "\x10\xff\xff\xff\xff\x0f")},
		{"boolean above 32 bits", nested(9, "\x10\x80\x80\x80\x80\x10")},
		{"varint of 11 bytes", "\x90\x01" + ones + "\xff\x01"},
		{"negative length", "\x82\x01" + ones + "\x01"},
		{"length above 32 bits", "\x82\x01\x81\x80\x80\x80\x10t"},
		{"string that exceeds its message", nested(9, "\x0a\x03a") + nested(16, "token")},
		{"varint that exceeds its packed list", participant(nested(11, nested(9, "\x80")+"\x08\x01"))},
		{"float that exceeds its message", nested(10, nested(1, "\x15\x00")) + nested(16, "token")},
		{"field number 0", "\x00\x00"},
		{"field number above 29 bits", "\x88\x80\x80\x80\x10\x00"},
		{"wire type 6", "\x0e"},
		{"end of a group without a start", "\x0c"},
	}
	for _, n := range []int64{-1, 127, 128, 1<<28 - 1, 1 << 28, 1 << 31, 1 << 32, -1 << 32, 1 << 35, 1<<53 - 1} {
		responses = append(responses, input{fmt.Sprint("integer ", n), respond(&livekit.Pong{Timestamp: n})})
	}
	return map[string][]input{"Response": responses, "Data": {
		{"empty optional string", nested(2, nested(4, ""))},
		{"empty optional bytes, and a text header", nested(13, nested(11, "")+nested(9, "\x08\x01"))},
		{"byte header after a text header", nested(13, nested(9, "")+nested(10, nested(1, "a.txt")))},
	}}
}
