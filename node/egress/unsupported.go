package egress

import "google.golang.org/protobuf/reflect/protoreflect"

// unsupportedStores lists the storage providers that LiveKit Egress supports and this package does not, by request
// field name.
var unsupportedStores = map[protoreflect.Name]string{"gcp": "Google Cloud", "azure": "Azure", "aliOSS": "Alibaba Cloud"}

// unsupportedStore returns the name of an unsupported storage provider that a request uses, or "" if there is none.
func unsupportedStore(m protoreflect.Message) (name string) {
	m.Range(func(f protoreflect.FieldDescriptor, v protoreflect.Value) bool {
		switch name = unsupportedStores[f.Name()]; {
		case name != "" || f.Message() == nil || f.IsMap():
		case f.IsList():
			for i := 0; name == "" && i < v.List().Len(); i++ {
				name = unsupportedStore(v.List().Get(i).Message())
			}
		default:
			name = unsupportedStore(v.Message())
		}
		return name == ""
	})
	return name
}
