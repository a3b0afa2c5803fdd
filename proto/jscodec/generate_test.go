package main

import (
	"os"
	"testing"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"maille/proto/livekit"
)

func TestOutputIsCurrent(t *testing.T) {
	want, err := generate()
	if err != nil {
		t.Fatal(err)
	}
	expectFile(t, outputFile, want)
}

func expectFile(t *testing.T, path, want string) {
	t.Helper()
	if got, err := os.ReadFile(path); err != nil {
		t.Fatal(err)
	} else if string(got) != want {
		t.Errorf("%s is stale: run make generate", path)
	}
}

func TestUnimplementedTypesAreRefused(t *testing.T) {
	for name, m := range map[protoreflect.Name]proto.Message{
		"value":       new(wrapperspb.DoubleValue),
		"sub_handles": new(livekit.DataTrackSubscriberHandles), // a map of messages
	} {
		if f, err := describe(m.ProtoReflect().Descriptor().Fields().ByName(name)); err == nil {
			t.Errorf("%s is described as %+v", name, f)
		}
	}
}
