// Package oneof sets the oneof field of a protobuf message without the two levels of wrappers that generated code
// requires.
package oneof

import (
	"fmt"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// Set stores body in the field of m's oneof that has the same type as body, and returns m. It panics unless there is
// exactly one such field.
func Set[M proto.Message](m M, body proto.Message) M {
	to, of := m.ProtoReflect(), body.ProtoReflect()
	to.Set(field(to.Descriptor(), of.Descriptor().FullName()), protoreflect.ValueOfMessage(of))
	return m
}

func field(m protoreflect.MessageDescriptor, body protoreflect.FullName) protoreflect.FieldDescriptor {
	var found protoreflect.FieldDescriptor
	for i := range m.Fields().Len() {
		f := m.Fields().Get(i)
		if f.ContainingOneof() == nil || f.Message() == nil || f.Message().FullName() != body {
			continue
		}
		if found != nil {
			panic(fmt.Sprintf("oneof: %s has a %s in %s and in %s", m.Name(), body, found.Name(), f.Name()))
		}
		found = f
	}
	if found == nil {
		panic(fmt.Sprintf("oneof: %s has no %s", m.Name(), body))
	}
	return found
}
