package placement

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/anishathalye/porcupine"

	"maille/placement/state"
	meshpb "maille/proto/mesh"
)

// opKind is the kind of operation that a client performs on a room.
type opKind int

const (
	create opKind = iota
	place         // add a node that serves the room
	move          // remove a node that serves the room
	remove
	read
	opKinds
)

func (k opKind) String() string { return [...]string{"create", "place", "move", "remove", "read"}[k] }

type input struct {
	kind  opKind
	room  string
	epoch uint64 // epoch of the room instance that the client targets
	node  string
}

// output is the result of an operation. If the result is unknown, the operation may take effect at any time after its
// call, or never.
type output struct {
	known bool
	err   meshpb.Error_Kind
	room  instance
}

// instance is a room as seen by a client. The zero value means that the room does not exist.
type instance struct {
	epoch uint64
	nodes string // sorted
}

func seen(r *meshpb.Room) instance {
	return instance{r.GetEpoch(), strings.Join(state.ServingNodes(r), " ")}
}

func (i instance) without(node string) instance {
	nodes := slices.DeleteFunc(strings.Fields(i.nodes), func(n string) bool { return n == node })
	return instance{i.epoch, strings.Join(nodes, " ")}
}

func (i instance) with(node string) instance {
	nodes := append(strings.Fields(i.without(node).nodes), node)
	slices.Sort(nodes)
	return instance{i.epoch, strings.Join(nodes, " ")}
}

// unknownEpoch is the placeholder epoch of a room whose creation returned no result, until a client observes the real
// epoch.
const unknownEpoch = ^uint64(0)

// roomState models a room: its current instance and the highest epoch observed.
type roomState struct {
	now  instance
	last uint64
}

// resolve returns s with the placeholder epoch, if any, replaced by an epoch that a client observed.
func (s roomState) resolve(epoch uint64) roomState {
	if s.now.epoch == unknownEpoch && epoch > s.last && epoch != unknownEpoch {
		s.now.epoch, s.last = epoch, epoch
	}
	return s
}

// step returns the result of an operation and the next state.
func (s roomState) step(in input) (output, roomState) {
	answer := func(err meshpb.Error_Kind) output { return output{true, err, s.now} }
	switch {
	case in.kind == read:
		return answer(0), s
	case in.kind == create && s.now.epoch == 0:
		s.now = instance{unknownEpoch, in.node}
		return answer(0), s
	case in.kind == create:
		s.now = s.now.with(in.node)
		return answer(0), s
	case s.now.epoch == 0:
		return answer(meshpb.Error_NOT_FOUND), s
	case s.now.epoch != in.epoch:
		return answer(meshpb.Error_STALE_EPOCH), s
	case in.kind == place:
		s.now = s.now.with(in.node)
	case in.kind == move:
		s.now = s.now.without(in.node)
	case in.kind == remove:
		out := answer(0)
		s.now = instance{}
		return out, s
	}
	return answer(0), s
}

// roomModel is the sequential specification of room operations.
var roomModel = (&porcupine.NondeterministicModel{
	Partition: func(ops []porcupine.Operation) (out [][]porcupine.Operation) {
		rooms := map[string][]porcupine.Operation{}
		for _, op := range ops {
			rooms[op.Input.(input).room] = append(rooms[op.Input.(input).room], op)
		}
		for _, list := range rooms {
			out = append(out, list)
		}
		return out
	},
	Init: func() []any { return []any{roomState{}} },
	Step: func(before, i, o any) []any {
		s, in, out := before.(roomState), i.(input), o.(output)
		s = s.resolve(in.epoch) // the client learned this epoch from an earlier result
		want, next := s.step(in)
		if !out.known {
			return []any{s, next}
		}
		if want.room.epoch == unknownEpoch && out.room.epoch > s.last {
			want.room.epoch, next = out.room.epoch, next.resolve(out.room.epoch)
		}
		if out.err != want.err || out.err == 0 && out.room != want.room {
			return nil
		}
		return []any{next}
	},
	DescribeOperation: func(i, o any) string { return fmt.Sprintf("%+v -> %+v", i, o) },
}).ToModel()

// The model rejects histories that are not linearizable.
func TestRoomModel(t *testing.T) {
	op := func(call, end int64, in input, out output) porcupine.Operation {
		in.room = "a"
		return porcupine.Operation{Input: in, Output: out, Call: call, Return: end}
	}
	result := func(epoch uint64, nodes string) output { return output{true, 0, instance{epoch, nodes}} }
	created := op(1, 2, input{kind: create, node: "x"}, result(3, "x"))
	for name, tt := range map[string]struct {
		ops []porcupine.Operation
		ok  bool
	}{
		"read after create": {[]porcupine.Operation{created, op(3, 4, input{kind: read}, result(3, "x"))}, true},
		"stale read":        {[]porcupine.Operation{created, op(3, 4, input{kind: read}, result(0, ""))}, false},
		"concurrent read":   {[]porcupine.Operation{created, op(1, 4, input{kind: read}, result(0, ""))}, true},
		"epoch goes back": {[]porcupine.Operation{
			created, op(3, 4, input{kind: remove, epoch: 3}, result(3, "x")), op(5, 6, input{kind: create, node: "x"}, result(2, "x")),
		}, false},
		"lost write": {[]porcupine.Operation{created, op(3, 4, input{kind: place, epoch: 3, node: "y"}, result(3, "x y")), op(5, 6, input{kind: read}, result(3, "x"))}, false},
		"late write": {[]porcupine.Operation{
			op(1, 99, input{kind: create, node: "x"}, output{}), op(3, 4, input{kind: read}, result(0, "")), op(5, 6, input{kind: read}, result(7, "x")),
		}, true},
		"write comes and goes": {[]porcupine.Operation{
			op(1, 99, input{kind: create, node: "x"}, output{}), op(3, 4, input{kind: read}, result(7, "x")), op(5, 6, input{kind: read}, result(0, "")),
		}, false},
	} {
		if got := porcupine.CheckOperations(roomModel, tt.ops); got != tt.ok {
			t.Errorf("%s: linearizable %v", name, got)
		}
	}
}
