package api

import (
	"slices"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protopath"
	"google.golang.org/protobuf/reflect/protorange"
	"google.golang.org/protobuf/reflect/protoreflect"

	"maille/node/config"
)

// selfFiltering lists the methods whose requests do not have to name a room. Each uses Key to hide what belongs to
// other scopes. A scoped key cannot call a method that is not listed here without naming one of its rooms.
var selfFiltering = []string{
	"RoomService/ListRooms",
	"Egress/ListEgress", "Egress/StopEgress", "Egress/UpdateLayout", "Egress/UpdateStream",
	"Ingress/ListIngress", "Ingress/UpdateIngress", "Ingress/DeleteIngress",
	"SIP/CreateSIPDispatchRule", "SIP/UpdateSIPDispatchRule", "SIP/ListSIPDispatchRule", "SIP/DeleteSIPDispatchRule",
	"SIP/CreateSIPInboundTrunk", "SIP/UpdateSIPInboundTrunk", "SIP/GetSIPInboundTrunk", "SIP/ListSIPInboundTrunk",
	"SIP/CreateSIPOutboundTrunk", "SIP/UpdateSIPOutboundTrunk", "SIP/GetSIPOutboundTrunk", "SIP/ListSIPOutboundTrunk",
	"SIP/ListSIPTrunk", "SIP/DeleteSIPTrunk",
}

// namesRoom reports whether a field holds the name of a room.
func namesRoom(f protoreflect.FieldDescriptor) bool {
	if f == nil || f.Kind() != protoreflect.StringKind || f.IsList() {
		return false
	}
	return f.Name() == "room" || f.Name() == "room_name" || f.Name() == "destination_room" || f.FullName() == "livekit.CreateRoomRequest.name"
}

// roomFields returns the top-level fields of a request that hold the name of a room.
func roomFields(request protoreflect.Message) (out []protoreflect.FieldDescriptor) {
	fields := request.Descriptor().Fields()
	for i := range fields.Len() {
		if namesRoom(fields.Get(i)) {
			out = append(out, fields.Get(i))
		}
	}
	return out
}

// checkScope refuses the call of a scoped key unless all rooms that the request names, at any depth, are in its scope.
func checkScope(scopes config.Scopes, key, method string, request proto.Message) error {
	scope := scopes.OfKey(key)
	if scope == nil {
		return nil
	}
	check := func(room string) error {
		if scopes.Allows(key, room) {
			return nil
		}
		return refuse(denied, "room %.300q is outside the scope %q of API key %q; use a room name that matches %q", room, scope.Name, key, scope.Rooms)
	}
	m := request.ProtoReflect()
	if _, refused := refusedMethods[method]; !refused && !slices.Contains(selfFiltering, method) {
		fields := roomFields(m)
		if len(fields) == 0 {
			return refuse(denied, "API key %q has the scope %q, and %s needs a key without a scope", key, scope.Name, method)
		}
		for _, f := range fields { // an empty name could mean all rooms, and Range skips it
			if err := check(m.Get(f).String()); err != nil {
				return err
			}
		}
	}
	return eachRoom(request, check)
}

// eachRoom calls check for the rooms that a request names, at any depth, until it fails.
func eachRoom(request proto.Message, check func(room string) error) error {
	return protorange.Range(request.ProtoReflect(), func(p protopath.Values) error {
		if last := p.Index(-1); namesRoom(last.Step.FieldDescriptor()) {
			return check(last.Value.String())
		}
		return nil
	})
}
