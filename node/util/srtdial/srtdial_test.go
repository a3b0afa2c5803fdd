package srtdial

import (
	"errors"
	"sync"
	"testing"
	"time"

	gosrt "github.com/datarhei/gosrt"
	"go.uber.org/goleak"
)

// The library opens its own sockets, so this test cannot run in virtual time. Each connection has a chance to leak.
func TestNoGoroutineLeaks(t *testing.T) {
	if testing.Short() {
		t.Skip("opens 300 connections")
	}
	defer goleak.VerifyNone(t)
	server, err := gosrt.Listen("srt", "127.0.0.1:0", gosrt.DefaultConfig())
	if err != nil {
		t.Fatal(err)
	}
	defer server.Close()
	go func() {
		for request, err := server.Accept2(); err == nil; request, err = server.Accept2() {
			if request.StreamId() == "accept" {
				_, _ = request.Accept() // the server closes it
			}
		}
	}()
	config := gosrt.DefaultConfig()
	config.StreamId, config.ConnectionTimeout = "accept", time.Minute
	for range 200 {
		c, err := Dial(t.Context(), server.Addr().String(), config)
		if err != nil {
			t.Fatal(err)
		}
		_ = c.Close()
	}
	var dials sync.WaitGroup
	config.StreamId, config.ConnectionTimeout = "ignore", time.Nanosecond
	for range 100 {
		dials.Go(func() {
			if _, err := Dial(t.Context(), server.Addr().String(), config); !errors.As(err, new(HandshakeError)) {
				t.Errorf("got %v", err)
			}
		})
	}
	dials.Wait()
}
