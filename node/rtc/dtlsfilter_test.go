package rtc

import (
	"testing"

	"github.com/pion/dtls/v3/pkg/protocol/handshake"
)

// The filter drops application data that arrives before the keys or in plaintext, and records of unknown types.
func TestNoDataWithoutKeys(t *testing.T) {
	filter := newDTLSFilter(&Peer{engine: &Engine{now: func() int64 { return 0 }}})
	for name, b := range map[string][]byte{
		"encrypted data":        {typeData, 0xfe, 0xfd, 0, 1, 0, 0, 0, 0, 0, 1, 0, 1, 0},
		"data in the clear":     {typeData, 0xfe, 0xfd, 0, 0, 0, 0, 0, 0, 0, 1, 0, 1, 0},
		"a record past the end": {typeHandshake, 0xfe, 0xfd, 0, 0, 0, 0, 0, 0, 0, 1, 0, 9, 0},
		"records of DTLS 1.3":   {47, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0},
		"data behind a handshake": {
			typeHandshake, 0xfe, 0xfd, 0, 0, 0, 0, 0, 0, 0, 1, 0, 0,
			typeData, 0xfe, 0xfd, 0, 1, 0, 0, 0, 0, 0, 1, 0, 1, 0,
		},
	} {
		if filter.passes(b) {
			t.Errorf("%s passed", name)
		}
	}
	if !filter.passes([]byte{typeHandshake, 0xfe, 0xfd, 0, 0, 0, 0, 0, 0, 0, 1, 0, 1, 0}) {
		t.Error("a handshake did not pass")
	}
}

// The first ServerHello is used, and a client's ServerHello is ignored once the node has sent its own.
func TestServerHello(t *testing.T) {
	hello := func(random byte) []byte {
		b := make([]byte, recordHeader+12+2+handshake.RandomLength+1+2+1)
		b[0], b[12], b[recordHeader] = typeHandshake, byte(len(b)-recordHeader), byte(handshake.TypeServerHello)
		b[recordHeader+3] = byte(len(b) - recordHeader - 12)
		b[recordHeader+11] = b[recordHeader+3]
		b[recordHeader+14] = random
		b[len(b)-3], b[len(b)-2] = 0xc0, 0x2c
		return b
	}
	filter := newDTLSFilter(&Peer{engine: &Engine{now: func() int64 { return 0 }}})
	for i := range byte(3) {
		filter.passes(hello(7 + i))
	}
	if filter.hello.random[0] != 7 || filter.hello.suite != 0xc02c || filter.hello.own {
		t.Errorf("%+v", filter.hello)
	}
	for n := range hello(1) {
		short := newDTLSFilter(filter.peer)
		b := hello(1)[:n]
		if n >= recordHeader {
			b[12] = byte(n - recordHeader)
		}
		if short.passes(b); n > 0 && short.hello.received {
			t.Errorf("%d bytes of a hello were enough", n)
		}
	}
	own := newDTLSFilter(filter.peer)
	own.serverHello(handshake.MessageServerHello{})
	own.passes(hello(9))
	if own.hello.random[0] == 9 {
		t.Error("a client's hello took the place of the node's")
	}
}

// FuzzDTLSFilter checks that no application data passes the filter in unauthenticated datagrams.
func FuzzDTLSFilter(f *testing.F) {
	f.Add([]byte{typeHandshake, 0xfe, 0xfd, 0, 0, 0, 0, 0, 0, 0, 1, 0, 1, 2})
	f.Add([]byte{typeData, 0xfe, 0xfd, 0, 1, 0, 0, 0, 0, 0, 1, 0, 30, 29: 0, 42: 0})
	f.Fuzz(func(t *testing.T, b []byte) {
		filter := newDTLSFilter(&Peer{engine: &Engine{now: func() int64 { return 0 }}})
		filter.in = newRecords(make([]byte, 16), make([]byte, 4))
		filter.out = newRecords(make([]byte, 16), make([]byte, 4))
		passed := filter.passes(b)
		for rest := b; passed && len(rest) > 0; {
			rec, more, ok := split(rest)
			if !ok || rec[0] == typeData {
				t.Fatalf("passed %x", b)
			}
			rest = more
		}
		if len(b) > 0 {
			filter.sent(b)
		}
	})
}
