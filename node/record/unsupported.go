package record

import "google.golang.org/protobuf/reflect/protoreflect"

// otherStores are the storages of LiveKit's recorder that this one does not know, by the field that asks for them.
var otherStores = map[protoreflect.Name]string{"gcp": "Google Cloud", "azure": "Azure", "aliOSS": "Alibaba Cloud"}

// otherStore returns one that a request asks for, "" if it asks for none.
func otherStore(m protoreflect.Message) (name string) {
	m.Range(func(f protoreflect.FieldDescriptor, v protoreflect.Value) bool {
		switch name = otherStores[f.Name()]; {
		case name != "" || f.Message() == nil || f.IsMap():
		case f.IsList():
			for i := 0; name == "" && i < v.List().Len(); i++ {
				name = otherStore(v.List().Get(i).Message())
			}
		default:
			name = otherStore(v.Message())
		}
		return name == ""
	})
	return name
}
