package api

import (
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/reflect/protoreflect"

	"maille/proto/livekit"
)

// requestFields returns the fields that API calls and tokens can contain, at any depth.
func requestFields() (fields []protoreflect.FieldDescriptor) {
	seen := make(map[protoreflect.FullName]bool)
	var visit func(protoreflect.MessageDescriptor)
	visit = func(d protoreflect.MessageDescriptor) {
		if opaque(d) || d.IsMapEntry() || seen[d.FullName()] {
			return
		}
		seen[d.FullName()] = true
		for i := range d.Fields().Len() {
			f := d.Fields().Get(i)
			fields = append(fields, f)
			if _, isGap := gapOfField(f); f.Message() != nil && !isGap {
				visit(f.Message())
			}
		}
	}
	for file, suffixes := range map[protoreflect.FileDescriptor][]string{
		livekit.File_livekit_livekit_room_proto:    {"Request", "RoomParticipantIdentity", "RoomConfiguration"},
		livekit.File_livekit_livekit_agent_proto:   {"DispatchRequest"},
		livekit.File_livekit_livekit_egress_proto:  {"Request"},
		livekit.File_livekit_livekit_ingress_proto: {"Request"},
		livekit.File_livekit_livekit_sip_proto:     {"Request"},
	} {
		for i := range file.Messages().Len() {
			d := file.Messages().Get(i)
			if slices.ContainsFunc(suffixes, func(s string) bool { return strings.HasSuffix(string(d.Name()), s) }) {
				visit(d)
			}
		}
	}
	return fields
}

// Whoever declares a request field or an enum value must decide whether it is implemented, logged or refused.
func TestEveryFieldIsClassified(t *testing.T) {
	text, err := os.ReadFile("testdata/implemented.txt")
	if err != nil {
		t.Fatal(err)
	}
	implemented := make(map[string]bool)
	for line := range strings.Lines(string(text)) {
		if owner, names, ok := strings.Cut(line, ":"); ok && !strings.HasPrefix(line, "#") {
			for name := range strings.FieldsSeq(names) {
				implemented[owner+"."+name] = true
			}
		}
	}
	unclassified, staleEntries, staleGaps := make(map[string]bool), maps.Clone(implemented), maps.Clone(gaps)
	requireListed := func(name string) {
		if delete(staleEntries, name); !implemented[name] {
			unclassified[name] = true
		}
	}
	for _, f := range requestFields() {
		if f.IsMap() && f.MapValue().Kind() != protoreflect.StringKind {
			t.Errorf("%s: inspect does not look into the values of maps", f.FullName())
		}
		if _, isGap := gapOfField(f); isGap {
			delete(staleGaps, fieldKey(f))
			if f.Message() != nil {
				delete(staleGaps, string(f.Message().Name()))
			}
			continue
		}
		requireListed(fieldKey(f))
		for i := 0; f.Enum() != nil && i < f.Enum().Values().Len(); i++ {
			value := f.Enum().Values().Get(i).Name()
			if _, isGap := gapOfValue(f, value); isGap {
				delete(staleGaps, fieldKey(f)+"="+string(value))
				delete(staleGaps, string(f.Enum().Name())+"="+string(value))
			} else {
				requireListed(strings.TrimPrefix(string(f.Enum().FullName()), "livekit.") + "." + string(value))
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(unclassified)) {
		t.Errorf("%s is not classified: implement it and list it in testdata/implemented.txt, or add it to gaps", name)
	}
	for name := range staleEntries {
		t.Errorf("testdata/implemented.txt lists %s, which is in gaps or in no request", name)
	}
	for name := range staleGaps {
		t.Errorf("gaps lists %s, which is in no request", name)
	}
}
