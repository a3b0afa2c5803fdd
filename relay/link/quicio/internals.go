package quicio

import (
	"fmt"
	"math"
	"reflect"
	"slices"
	"sync/atomic"
	"unsafe"
)

// This is the only file that depends on quic-go's private fields. quic-go has no hook for another congestion
// controller, although RFC 9002 section 7 allows one. Its path MTU discovery never lowers the packet size, so it cannot
// be used either. Nor can its ACK frequency or its tolerance of reordering (latepackets.go) be set.

// openWindowSize, in bytes, exceeds the 20,000 packets that quic-go keeps in flight at most.
const openWindowSize = 32 << 20

// internals changes the private state of a quic.Conn. It must only be used on that connection's goroutine.
type internals struct {
	congestion, mtuFinder reflect.Value // a path migration replaces what they point to
	maxPayload            *atomic.Uint32
	unacknowledged        *int // received packets; quic-go sends an ACK at 2

	reno, finder                    unsafe.Pointer // the values for which the pointers below were found
	window, lastCutback, packetSize *int64
}

// findInternals checks the name and type of each field. conn is a *quic.Conn.
func findInternals(conn any) (in *internals, err error) {
	in = new(internals)
	root := reflect.ValueOf(conn)
	if in.congestion, err = field(root, reflect.Interface, "sentPacketHandler", "congestion"); err != nil {
		return nil, err
	}
	if in.mtuFinder, err = field(root, reflect.Pointer, "mtuDiscoverer"); err != nil {
		return nil, err
	}
	payload, err := field(root, reflect.Struct, "maxPayloadSizeEstimate")
	if err != nil {
		return nil, err
	}
	if payload.Type() != reflect.TypeFor[atomic.Uint32]() {
		return nil, fmt.Errorf("maxPayloadSizeEstimate has type %v", payload.Type())
	}
	in.maxPayload = (*atomic.Uint32)(payload.Addr().UnsafePointer())
	in.findSavings(root)
	return in, nil
}

// findSavings handles the fields that only save packets and CPU time. A link works without them.
func (in *internals) findSavings(root reflect.Value) {
	in.unacknowledged = new(int)
	count, err := field(root, reflect.Int,
		"receivedPacketHandler", "appDataPackets", "ackElicitingPacketsReceivedSinceLastAck")
	if err == nil {
		in.unacknowledged = (*int)(count.Addr().UnsafePointer())
	}
	// Loss recovery would allocate events for each packet, which the tracer ignores.
	recorder, err := field(root, reflect.Interface, "sentPacketHandler", "qlogger")
	if err == nil {
		reflect.NewAt(recorder.Type(), recorder.Addr().UnsafePointer()).Elem().SetZero()
	}
}

// override opens the congestion window and sets the size limits, in bytes. It changes nothing if it fails.
func (in *internals) override(packetSize, maxPayload int) error {
	reno := in.congestion.Elem()
	if reno.Kind() != reflect.Pointer {
		return fmt.Errorf("congestion holds a %v", reno.Kind())
	}
	if reno.UnsafePointer() != in.reno || in.mtuFinder.UnsafePointer() != in.finder {
		window, err := int64Field(reno, "congestionWindow")
		if err != nil {
			return err
		}
		lastCutback, err := int64Field(reno, "largestSentAtLastCutback")
		if err != nil {
			return err
		}
		size, err := int64Field(in.mtuFinder, "min")
		if err != nil {
			return err
		}
		in.reno, in.finder = reno.UnsafePointer(), in.mtuFinder.UnsafePointer()
		in.window, in.lastCutback, in.packetSize = window, lastCutback, size
	}
	// NewReno ignores the loss of packets that were sent before its last reduction.
	*in.window, *in.lastCutback, *in.packetSize = openWindowSize, math.MaxInt64, int64(packetSize)
	in.maxPayload.Store(uint32(maxPayload))
	return nil
}

// deferACK keeps the packet that is being received from causing an ACK, unless it reveals a loss.
func (in *internals) deferACK() { *in.unacknowledged = 0 }

// maxRanges is one less than the number of ranges at which quic-go raises deletedBelow by itself.
const maxRanges = 63

// history is a quic.Conn's record of the packets that it has received. It must only be used on that connection's
// goroutine.
type history struct {
	ranges       *[]numberRange // to acknowledge, lowest first
	deletedBelow *int64         // lower packet numbers are discarded
	sentWithID   *uint32        // the packets since the last change of the connection ID
}

// numberRange has the layout of quic-go's. Its end is not needed here.
type numberRange struct{ start, _ int64 }

// findHistory is like findInternals.
func findHistory(conn any) (*history, error) {
	root, err := field(reflect.ValueOf(conn), reflect.Struct,
		"receivedPacketHandler", "appDataPackets", "packetHistory")
	if err != nil {
		return nil, err
	}
	deletedBelow, err := int64Field(root, "deletedBelow")
	if err != nil {
		return nil, err
	}
	ranges, err := field(root, reflect.Slice, "ranges")
	if err != nil {
		return nil, err
	}
	t := ranges.Type().Elem()
	is := func(i int, name string) bool {
		return t.Field(i).Name == name && t.Field(i).Type.Kind() == reflect.Int64
	}
	if t.Kind() != reflect.Struct || t.NumField() != 2 || !is(0, "Start") || !is(1, "End") {
		return nil, fmt.Errorf("ranges has type %v", ranges.Type())
	}
	sent, err := field(reflect.ValueOf(conn), reflect.Uint32, "connIDManager", "packetsSinceLastChange")
	if err != nil {
		return nil, err
	}
	return &history{
		(*[]numberRange)(ranges.Addr().UnsafePointer()), deletedBelow, (*uint32)(sent.Addr().UnsafePointer()),
	}, nil
}

// keepConnectionID stops the change that quic-go makes about every 10,000 packets. The peer forgets the old ID after
// about three round trips of the faster path, and would discard the packets that are still on the slower one.
func (h *history) keepConnectionID() { *h.sentWithID = 0 }

// acceptFrom makes quic-go accept the packets from the given number on, unless they are in its ranges.
func (h *history) acceptFrom(number int64) {
	if excess := len(*h.ranges) - maxRanges; excess > 0 {
		*h.ranges = slices.Delete(*h.ranges, 0, excess)
	}
	if len(*h.ranges) > 0 {
		number = min(number, (*h.ranges)[0].start) // quic-go would never delete a range below the limit
	}
	*h.deletedBelow = number
}

func int64Field(v reflect.Value, name string) (*int64, error) {
	f, err := field(v, reflect.Int64, name)
	if err != nil {
		return nil, err
	}
	return (*int64)(f.Addr().UnsafePointer()), nil
}

// field follows a path of field names through pointers and interfaces, and checks the kind of the last field.
func field(v reflect.Value, kind reflect.Kind, names ...string) (reflect.Value, error) {
	for _, name := range names {
		for v.Kind() == reflect.Pointer || v.Kind() == reflect.Interface {
			v = v.Elem()
		}
		if v.Kind() != reflect.Struct || !v.FieldByName(name).CanAddr() {
			return v, fmt.Errorf("no field %s", name)
		}
		v = v.FieldByName(name)
	}
	if v.Kind() != kind {
		return v, fmt.Errorf("%s has type %v", names[len(names)-1], v.Type())
	}
	return v, nil
}
