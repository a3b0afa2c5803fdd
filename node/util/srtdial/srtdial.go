// Package srtdial opens the outbound SRT connections of recordings and ingresses.
//
// It works around two faults of gosrt.Dial (v0.11.0). A dial cannot be canceled. And the goroutine that reads the socket
// reports its end on an unbuffered channel, which Close polls only once: if the goroutine is not waiting there by then, it
// blocks forever, and keeps the connection's buffers alive.
package srtdial

import (
	"context"
	"errors"
	"net"
	"sync/atomic"
	"time"

	gosrt "github.com/datarhei/gosrt"

	"maille/relay/fault"
)

// readerTimeout is the time after which the library's reader has noticed a shutdown: its read deadline, plus a margin.
const readerTimeout = 3500 * time.Millisecond

// HandshakeError can be shown to a user. An SRT handshake carries numbers, and no text that the library could quote.
type HandshakeError string

func (e HandshakeError) Error() string { return string(e) }

// Dial connects to an IP address and port. It returns as soon as ctx is done, and the attempt then ends in the background.
func Dial(ctx context.Context, owner *fault.Unit, addr string, config gosrt.Config) (gosrt.Conn, error) {
	hook := &closeHook{Logger: gosrt.NewLogger(nil)}
	config.Logger = hook
	c, dialed := &conn{owner: owner}, make(chan error)
	owner.Go(nil, func() {
		var err error
		c.Conn, err = gosrt.Dial("srt", addr, config)
		hook.dialed.Store(true)
		select {
		case dialed <- err:
		case <-ctx.Done():
			if err == nil {
				_ = c.Close()
			}
		}
	})
	select {
	case err := <-dialed:
		if err == nil {
			return c, nil
		}
		if _, isNetwork := errors.AsType[net.Error](err); isNetwork {
			return nil, err
		}
		return nil, HandshakeError(err.Error())
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

type conn struct {
	gosrt.Conn
	owner *fault.Unit
}

func (c *conn) Close() error {
	defer c.releaseReader(time.Millisecond)
	return c.Conn.Close()
}

// releaseReader polls the reader's channel, as every read does. It gives up eventually, because nothing reveals whether
// Close has already received the report.
func (c *conn) releaseReader(interval time.Duration) {
	if _, err := c.ReadPacket(); !errors.Is(err, gosrt.ErrClientClosed) && interval < readerTimeout {
		c.owner.AfterFunc(interval, func() { c.releaseReader(2 * interval) })
	}
}

// closeHook handles a failed dial, which returns no connection to poll. The logger is the only code of ours that runs between
// the library's shutdown and its poll, so it waits there for the reader.
type closeHook struct {
	gosrt.Logger
	dialed atomic.Bool
}

func (h *closeHook) Print(topic string, _ uint32, _ int, message func() string) {
	if topic == "dial" && !h.dialed.Load() && message() == "closing socket" {
		time.Sleep(readerTimeout)
	}
}
