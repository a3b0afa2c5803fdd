package cast

import (
	"bufio"
	"context"
	"errors"
	"math"
	"net"
	"time"

	gosrt "github.com/datarhei/gosrt"

	"maille/node/util/srtdial"
)

// srt is a sink that sends MPEG-TS to an SRT server.
type srt struct {
	conn gosrt.Conn
	out  *bufio.Writer
	to   *tsWriter
}

// srtPayload is the payload size of an SRT packet, which carries 7 MPEG-TS packets.
const srtPayload = 7 * 188

// maxSRTLatency is the most that the 16 bits of an SRT handshake can express. A larger number of milliseconds is a number
// of microseconds, the unit of URLs that are meant for OBS and ffmpeg.
const maxSRTLatency = math.MaxUint16 * time.Millisecond

// openSRT connects to a server. The URL's query holds the connection settings: streamid, passphrase, latency and so on.
func openSRT(ctx context.Context, u address, cfg Config) (sink, error) {
	options := gosrt.DefaultConfig()
	options.ConnectionTimeout = openTimeout
	if err := options.UnmarshalQuery(u.options.Encode()); err != nil {
		return nil, publicError("the query of the SRT URL is malformed")
	}
	options.ConnectionTimeout = min(options.ConnectionTimeout, openTimeout)
	for _, latency := range []*time.Duration{&options.Latency, &options.PeerLatency, &options.ReceiverLatency} {
		if *latency > maxSRTLatency {
			*latency /= 1000
		}
	}
	addr, err := cfg.Destinations.Resolve(ctx, cfg.Resolve, u.Hostname())
	if err != nil {
		return nil, err
	}
	conn, err := srtdial.Dial(ctx, net.JoinHostPort(addr.String(), u.Port()), options)
	if failed, ok := errors.AsType[srtdial.HandshakeError](err); ok {
		return nil, publicError(failed)
	}
	if err != nil {
		return nil, err
	}
	s := &srt{conn: conn, out: bufio.NewWriterSize(conn, srtPayload)}
	if s.to, err = newTSWriter(s.out, cfg.Audio, cfg.Video, cfg.Encoding); err != nil {
		s.close()
		return nil, err
	}
	return s, nil
}

func (s *srt) write(u unit) error {
	if err := s.to.write(u); err != nil {
		return err
	}
	return s.out.Flush()
}

func (s *srt) close() { _ = s.conn.Close() }
