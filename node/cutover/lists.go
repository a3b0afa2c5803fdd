package cutover

import (
	"context"
	"encoding/json"
	"slices"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"maille/node/api"
	"maille/node/config"
	"maille/proto/livekit"
)

const (
	listRooms          = string(api.ListRooms)
	listEgress         = string(api.ListEgress)
	listIngress        = "Ingress/ListIngress"
	listRules          = "SIP/ListSIPDispatchRule"
	listInboundTrunks  = "SIP/ListSIPInboundTrunk"
	listOutboundTrunks = "SIP/ListSIPOutboundTrunk"
	listTrunks         = "SIP/ListSIPTrunk"
)

// lists holds the methods whose responses are merged.
var lists = map[string]listType{
	listRooms:          {new(livekit.ListRoomsResponse)},
	listEgress:         {new(livekit.ListEgressResponse)},
	listIngress:        {new(livekit.ListIngressResponse)},
	listRules:          {new(livekit.ListSIPDispatchRuleResponse)},
	listInboundTrunks:  {new(livekit.ListSIPInboundTrunkResponse)},
	listOutboundTrunks: {new(livekit.ListSIPOutboundTrunkResponse)},
	listTrunks:         {new(livekit.ListSIPTrunkResponse)},
}

// listType describes a response. In all of them, field 1 holds the items, and field 1 of an item is its ID.
type listType struct{ empty proto.Message }

const firstField = 1

func (t listType) field() protoreflect.FieldDescriptor {
	return t.empty.ProtoReflect().Descriptor().Fields().ByNumber(firstField)
}

func idOf(m protoreflect.Message) string {
	return m.Get(m.Descriptor().Fields().ByNumber(firstField)).String()
}

func (t listType) ids(response proto.Message) (ids []string) {
	items := response.ProtoReflect().Get(t.field()).List()
	for i := range items.Len() {
		ids = append(ids, idOf(items.Get(i).Message()))
	}
	return ids
}

// list answers from one side or, with noSide, from both. It fails if either does.
func (s *Service) list(ctx context.Context, q *api.Request, t listType, on side) ([]byte, error) {
	if on == mailleSide {
		return s.send(ctx, q, mailleSide)
	}
	var ours []byte
	paged, _ := q.Message.(interface {
		GetPageToken() *livekit.TokenPagination
	})
	if on == noSide && (paged == nil || paged.GetPageToken().GetToken() == "") { // the first page has all of the nodes' items
		var err error
		if ours, err = s.send(ctx, q, mailleSide); err != nil {
			return nil, err
		}
	}
	theirs, err := s.send(ctx, q, livekitSide)
	if q.Method != listRooms && lacksService(err) {
		if on == livekitSide {
			return s.send(ctx, q, mailleSide)
		}
		return ours, nil
	}
	if err != nil {
		return nil, err
	}
	m := merger{listType: t, json: q.JSON, visible: visibleTo(s.deps.Config.Current().Scopes, q.Claims.Key)}
	if paged, ok := q.Message.(interface{ GetPage() *livekit.Pagination }); ok {
		m.page = paged.GetPage()
	}
	merged, err := m.merge(ours, theirs)
	if err != nil {
		return nil, status.Errorf(codes.Internal, "cannot merge LiveKit's list: %v", err)
	}
	return merged, nil
}

// visibleTo returns the filter for an API key's scope, of which LiveKit knows nothing.
func visibleTo(scopes config.Scopes, key string) func(proto.Message) bool {
	scope := scopes.OfKey(key)
	return func(item proto.Message) bool {
		if scope == nil {
			return true
		}
		switch item := item.(type) {
		case *livekit.Room:
			return scopes.Allows(key, item.Name)
		case interface {
			GetSipTrunkId() string
			GetName() string
		}:
			return scope.AllowsTrunk(item.GetSipTrunkId(), item.GetName())
		}
		rooms := api.RoomsOf(item)
		return len(rooms) > 0 && !slices.ContainsFunc(rooms, func(room string) bool { return !scopes.Allows(key, room) })
	}
}

// merger merges two encoded responses. It keeps the encoding of each item, and thus the fields that the node does not know.
type merger struct {
	listType
	json    bool
	visible func(proto.Message) bool // applies to LiveKit's items
	page    *livekit.Pagination      // nil unless the caller asks for a page
}

type item struct {
	id      string
	encoded []byte
}

// merge adds the node's items to LiveKit's response. ours may be nil.
func (m merger) merge(ours, theirs []byte) ([]byte, error) {
	split := splitProtobuf
	if m.json {
		split = m.splitJSON
	}
	own, _, err := split(ours)
	if err != nil {
		return nil, err
	}
	other, join, err := split(theirs)
	if err != nil {
		return nil, err
	}
	var items []item
	for i, encoded := range slices.Concat(own, other) {
		decoded, err := m.decode(encoded)
		if err != nil {
			return nil, err
		}
		// LiveKit answers a request for an ID that it lacks with an empty item.
		if id := idOf(decoded); i < len(own) || id != "" && m.visible(decoded.Interface()) {
			items = append(items, item{id, encoded})
		}
	}
	if m.page != nil {
		slices.SortFunc(items, func(a, b item) int { return strings.Compare(a.id, b.id) })
		if limit := int(m.page.Limit); limit > 0 {
			items = items[:min(len(items), limit)]
		}
	}
	return join(items)
}

func (m merger) decode(encoded []byte) (protoreflect.Message, error) {
	decoded := m.empty.ProtoReflect().New().NewField(m.field()).List().NewElement().Message()
	if !m.json {
		return decoded, proto.Unmarshal(encoded, decoded.Interface())
	}
	if string(encoded) == "null" {
		return decoded, nil
	}
	return decoded, protojson.UnmarshalOptions{DiscardUnknown: true}.Unmarshal(encoded, decoded.Interface())
}

// joinFunc returns a response with other items, and with all of its remaining fields.
type joinFunc func([]item) ([]byte, error)

func splitProtobuf(response []byte) (items [][]byte, _ joinFunc, _ error) {
	var rest []byte
	for len(response) > 0 {
		number, kind, size := protowire.ConsumeField(response)
		if size < 0 {
			return nil, nil, protowire.ParseError(size)
		}
		if number == firstField && kind == protowire.BytesType {
			_, _, tagSize := protowire.ConsumeTag(response)
			value, _ := protowire.ConsumeBytes(response[tagSize:])
			items = append(items, value)
		} else {
			rest = append(rest, response[:size]...)
		}
		response = response[size:]
	}
	return items, func(items []item) (out []byte, _ error) {
		for _, it := range items {
			out = protowire.AppendBytes(protowire.AppendTag(out, firstField, protowire.BytesType), it.encoded)
		}
		return append(out, rest...), nil
	}, nil
}

func (m merger) splitJSON(response []byte) (items [][]byte, _ joinFunc, err error) {
	name, fields := string(m.field().Name()), make(map[string]json.RawMessage)
	var values []json.RawMessage
	if response != nil {
		err = json.Unmarshal(response, &fields)
	}
	if err == nil && fields[name] != nil {
		err = json.Unmarshal(fields[name], &values)
	}
	for _, v := range values {
		items = append(items, v)
	}
	return items, func(items []item) ([]byte, error) {
		out, values := make(map[string]any), make([]json.RawMessage, len(items))
		for i, it := range items {
			values[i] = it.encoded
		}
		for key, v := range fields {
			out[key] = v
		}
		out[name] = values
		return json.Marshal(out)
	}, err
}
