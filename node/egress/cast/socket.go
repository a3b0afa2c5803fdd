package cast

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"time"

	"github.com/coder/websocket"
	"github.com/thesyncim/gopus"

	"maille/node/limits/destination"
	"maille/node/util/httpclient"
)

// socket sends the audio of one track over a WebSocket in the same format as LiveKit Egress. Binary messages carry
// interleaved 16-bit stereo PCM at 48 kHz, and a text message reports when the track is muted.
type socket struct {
	conn    *websocket.Conn
	ctx     context.Context // canceled when the connection closes
	decoder *gopus.Decoder
	pcm     []int16
	out     []byte
	next    time.Duration // expected start time of the next packet
}

const (
	// maxPacketSamples is the length of the longest Opus packet (120 ms). maxGap is the longest gap that is filled with
	// silence.
	maxPacketSamples = sampleRate * 120 / 1000
	maxGap           = time.Second
)

func openSocket(ctx context.Context, u *url.URL, cfg Config) (sink, error) {
	decoder, err := gopus.NewDecoder(gopus.DefaultDecoderConfig(sampleRate, 2))
	if err != nil {
		return nil, err
	}
	client := httpclient.New(httpclient.Options{Dial: destination.InUnit(cfg.Unit, cfg.Dial), Redirects: httpclient.AnyOrigin})
	defer client.CloseIdleConnections() // left by a redirect or a rejection
	conn, resp, err := websocket.Dial(ctx, u.String(), &websocket.DialOptions{
		HTTPClient: client, HTTPHeader: http.Header{"Content-Type": {"audio/x-raw"}},
	})
	if err != nil && resp != nil && resp.StatusCode != http.StatusSwitchingProtocols {
		return nil, publicError(fmt.Sprintf("the server answered the WebSocket handshake with status %d", resp.StatusCode))
	}
	if err != nil {
		return nil, err
	}
	// CloseRead answers pings in the background.
	return &socket{conn: conn, ctx: conn.CloseRead(context.Background()), decoder: decoder, pcm: make([]int16, 2*maxPacketSamples)}, nil
}

func (s *socket) write(u unit) error {
	if s.ctx.Err() != nil {
		return net.ErrClosed
	}
	ctx, cancel := context.WithTimeout(s.ctx, writeTimeout)
	defer cancel()
	if u.muted != nil {
		text, err := json.Marshal(struct {
			Muted bool `json:"muted"`
		}{*u.muted})
		if err != nil {
			return err
		}
		return s.conn.Write(ctx, websocket.MessageText, text)
	}
	s.out = s.out[:0]
	if gap := u.at - s.next; gap > 0 && gap < maxGap {
		s.out = append(s.out, make([]byte, 4*(gap*sampleRate/time.Second))...)
	}
	n, err := s.decoder.DecodeInt16(u.opus, s.pcm)
	if err != nil {
		return nil // corrupt packet; the next write fills the gap
	}
	s.next = u.at + time.Duration(n)*time.Second/sampleRate
	for _, sample := range s.pcm[:2*n] {
		s.out = binary.LittleEndian.AppendUint16(s.out, uint16(sample))
	}
	return s.conn.Write(ctx, websocket.MessageBinary, s.out)
}

func (s *socket) close() { _ = s.conn.Close(websocket.StatusNormalClosure, "") }

// WriteOpus immediately sends a packet of the recorded track to the WebSocket outputs.
func (c *Cast) WriteOpus(at time.Duration, opus []byte) { c.send(unit{at: at, key: true, opus: opus}) }

// Mute notifies the WebSocket outputs that the track was muted or unmuted.
func (c *Cast) Mute(muted bool) { c.send(unit{key: true, muted: &muted}) }
