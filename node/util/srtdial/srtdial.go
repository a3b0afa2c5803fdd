// Package srtdial opens the outbound SRT connections of recordings and ingresses, and marks the errors that users may see.
package srtdial

import (
	"cmp"
	"context"
	"errors"
	"net"

	gosrt "github.com/datarhei/gosrt"
)

// HandshakeError can be shown to a user. An SRT handshake carries numbers, and no text that the library could quote.
type HandshakeError string

func (e HandshakeError) Error() string { return string(e) }

// Dial connects to an IP address and port. ctx limits the attempt, and has no effect on the connection.
func Dial(ctx context.Context, addr string, config gosrt.Config) (gosrt.Conn, error) {
	conn, err := gosrt.DialWithContext(ctx, "srt", addr, config)
	if err == nil {
		return conn, nil
	}
	if _, isNetwork := errors.AsType[net.Error](err); !isNetwork {
		err = HandshakeError(err.Error())
	}
	return nil, cmp.Or(ctx.Err(), err)
}
