package cast

import (
	"bytes"
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bluenviron/gortmplib/pkg/amf0"
	"github.com/bluenviron/gortmplib/pkg/bytecounter"
	"github.com/bluenviron/gortmplib/pkg/handshake"
	"github.com/bluenviron/gortmplib/pkg/message"
	"github.com/bluenviron/gortmplib/pkg/rawmessage"
	gosrt "github.com/datarhei/gosrt"
	"github.com/datarhei/gosrt/packet"

	"maille/bench/sim"
	"maille/node/limits/destination"
	"maille/proto/livekit"
	"maille/relay/fault"
)

var discard = slog.New(slog.DiscardHandler)

// platform serves port 80 of the simulated host 10.0.0.1, and returns the configuration of an audio Cast that reaches it.
func platform(t *testing.T, handle func(net.Conn)) Config {
	network := sim.New(1)
	ln, err := network.Host("platform", "eu", "10.0.0.1").Listen("tcp", ":80")
	if err != nil {
		t.Fatal(err)
	}
	var wg sync.WaitGroup
	wg.Go(func() {
		for conn, err := ln.Accept(); err == nil; conn, err = ln.Accept() {
			wg.Go(func() {
				defer conn.Close()
				_ = conn.SetDeadline(time.Now().Add(time.Minute))
				handle(conn)
			})
		}
	})
	t.Cleanup(func() {
		_ = ln.Close()
		wg.Wait()
		network.Close()
	})
	return Config{Dir: t.TempDir(), Clock: time.Now().Add, Audio: true, Dial: network.Host("node", "eu", "10.0.0.2").DialContext, Log: discard}
}

// play runs a Cast for the given time and returns its results.
func play(cfg Config, length time.Duration) Results {
	c := New(cfg)
	const frame = 20 * time.Millisecond
	for at := time.Duration(0); at < length; at += frame {
		_ = c.add(at+frame, unit{at: at, key: true, aac: []byte{1, 2, 3}})
	}
	time.Sleep(length + playoutDelay)
	_ = c.Close(context.Background())
	return c.Results()
}

// reply answers an HTTP request with text.
func reply(text string) func(net.Conn) {
	return func(conn net.Conn) {
		_, _ = conn.Read(make([]byte, 4096))
		_, _ = io.WriteString(conn, text)
		_, _ = io.Copy(io.Discard, conn)
	}
}

// rejectRTMP answers the connect command with an error.
func rejectRTMP(code string) func(net.Conn) {
	return func(conn net.Conn) {
		counted := bytecounter.NewReadWriter(conn)
		_, _, _ = handshake.DoServer(counted, false)
		out := &message.Writer{BW: counted, BCW: counted.Writer}
		out.Initialize()
		_ = out.Write(&message.CommandAMF0{
			ChunkStreamID: 3, Name: "_error", CommandID: 1, Arguments: amf0.Data{nil, amf0.Object{{Key: "code", Value: code}}},
		})
		_, _ = io.Copy(io.Discard, conn)
	}
}

func TestServerTextIsNotEchoed(t *testing.T) {
	const socket, rtmp = "ws://10.0.0.1/listen?token=SECRET", "rtmp://10.0.0.1:80/live/abcSECRETxyz"
	const upgrade = "HTTP/1.1 101 OK\r\nConnection: Upgrade\r\n"
	for _, tc := range []struct {
		url    string
		handle func(net.Conn)
		want   string
	}{
		{socket, reply("SECRET-2.0\r\n"), "unexpected response"},
		{socket, reply("HTTP/1.1 403 SECRET\r\nContent-Length: 6\r\n\r\nSECRET"), "status 403"},
		{socket, reply(upgrade + "Upgrade: SECRET\r\n\r\n"), "unexpected response"},
		{socket, reply("HTTP/1.1 302 Found\r\nContent-Length: 0\r\nLocation: http://10.0.0.1:81/SECRET\r\n\r\n"), "refused"},
		{rtmp, rejectRTMP("SECRET"), "check the URL and the stream key"},
		{rtmp, rejectRTMP("NetConnection.Connect.Rejected"), "Rejected"},
	} {
		synctest.Test(t, func(t *testing.T) {
			var log bytes.Buffer
			cfg := platform(t, tc.handle)
			cfg.Streams, cfg.Log = []string{tc.url}, slog.New(slog.NewTextHandler(&log, nil))
			got := play(cfg, 100*time.Millisecond).Streams[0]
			if !strings.Contains(got.Error, tc.want) || strings.Contains(got.String()+log.String(), "SECRET") {
				t.Errorf("want %q, got %v\n%s", tc.want, got, &log)
			}
		})
	}
}

// Parsed AMF0 takes many times its size in memory.
func TestRTMPResponseIsBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		client, server := net.Pipe()
		counted := bytecounter.NewReadWriter(server)
		var wg sync.WaitGroup
		wg.Go(func() {
			_, _, _ = handshake.DoServer(counted, false)
			wg.Go(func() { _, _ = io.Copy(io.Discard, server) })
			nested := bytes.Repeat([]byte{3, 0, 1, 'a'}, 2<<20) // an object whose property "a" is an object, and so on
			out := &rawmessage.Writer{BW: counted, BCW: counted.Writer}
			out.Initialize()
			_ = out.Write(&rawmessage.Message{ChunkStreamID: 3, Type: uint8(message.TypeCommandAMF0), Body: nested})
			_ = server.Close()
		})
		u, _ := parse("rtmp://platform/live/key")
		_, err := dialRTMP(t.Context(), u, Config{Dial: func(context.Context, string, string) (net.Conn, error) { return client, nil }})
		if wg.Wait(); err == nil || counted.Writer.Count() > 2<<20 {
			t.Errorf("read %d bytes: %v", counted.Writer.Count(), err)
		}
	})
}

func TestDeniedStreamIsNotRetried(t *testing.T) {
	for _, url := range []string{"rtmp://10.0.0.1:80/live/key", "rtmps://platform:80/live/key", "ws://platform/listen"} {
		synctest.Test(t, func(t *testing.T) {
			var received atomic.Int64
			cfg := platform(t, func(conn net.Conn) {
				n, _ := io.Copy(io.Discard, conn)
				received.Add(n)
			})
			cfg.Streams, cfg.Destinations.Deny = []string{url}, []netip.Prefix{netip.MustParsePrefix("10.0.0.1/32")}
			got := play(cfg, 5*time.Second).Streams[0]
			if got.Status != livekit.StreamInfo_FAILED || got.Retries > 0 || !strings.Contains(got.Error, "destinations.deny") || received.Load() > 0 {
				t.Errorf("%v, after sending %d bytes", got, received.Load())
			}
		})
	}
}

func TestWebSocketRedirectIsChecked(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cfg := platform(t, reply("HTTP/1.1 302 Found\r\nContent-Length: 0\r\nLocation: http://10.0.0.2/\r\n\r\n"))
		cfg.Streams, cfg.Destinations.Deny = []string{"ws://10.0.0.1/listen"}, []netip.Prefix{netip.MustParsePrefix("10.0.0.2/32")}
		if got := play(cfg, time.Second).Streams[0]; got.Retries > 0 || !strings.Contains(got.Error, "destinations.deny") {
			t.Error(got)
		}
	})
}

// The name resolves only through Config.Resolve, so the server is reached only if the checked address is dialed.
func TestSRTDialsTheCheckedAddress(t *testing.T) {
	if testing.Short() {
		t.Skip("a rejection takes seconds")
	}
	ln, err := gosrt.Listen("srt", "127.0.0.1:0", gosrt.DefaultConfig())
	if err != nil {
		t.Fatal(err)
	}
	var wg sync.WaitGroup
	defer wg.Wait()
	defer ln.Close()
	var requests atomic.Int32
	wg.Go(func() {
		for r, err := ln.Accept2(); err == nil; r, err = ln.Accept2() {
			requests.Add(1)
			r.Reject(packet.REJ_PEER)
		}
	})
	_, port, _ := net.SplitHostPort(ln.Addr().String())
	u, _ := parse("srt://platform.invalid:" + port + "?streamid=a")
	cfg := Config{Resolve: func(context.Context, string) ([]string, error) { return []string{"127.0.0.1"}, nil }}
	cfg.Destinations.Deny = []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}
	if _, err := openSRT(t.Context(), u, cfg); !destination.IsDenied(err) || requests.Load() > 0 {
		t.Errorf("denied: %v, after %d requests", err, requests.Load())
	}
	cfg.Destinations.Deny = nil
	if _, err := openSRT(t.Context(), u, cfg); err == nil || !strings.Contains(err.Error(), "rejected") || requests.Load() == 0 {
		t.Errorf("allowed: %v, after %d requests", err, requests.Load())
	}
}

// faultyConn panics in Read or Write once it is armed.
type faultyConn struct {
	net.Conn
	in    string
	armed time.Time
}

func (c faultyConn) Read(b []byte) (int, error) {
	if c.in == "read" && !time.Now().Before(c.armed) {
		panic("injected")
	}
	if c.in == "read" {
		_ = c.SetReadDeadline(c.armed)
	}
	return c.Conn.Read(b)
}

func (c faultyConn) Write(b []byte) (int, error) {
	if c.in == "write" && time.Now().After(c.armed) {
		panic("injected")
	}
	return c.Conn.Write(b)
}

func TestPanicFailsOneStream(t *testing.T) {
	for _, tc := range []struct{ url, in string }{
		{"rtmp://platform:80/live/key", "dial"},
		{"ws://platform/listen", "dial"}, // on a goroutine of net/http
		{"rtmp://platform:80/live/key", "write"},
		{"rtmp://platform:80/live/key", "read"},
	} {
		synctest.Test(t, func(t *testing.T) {
			var server testServer
			cfg := platform(t, func(conn net.Conn) {
				own := new(testServer)
				if own.handle(conn); own.key == "/live/sibling" {
					server.audio = own.audio
				}
			})
			dial := cfg.Dial
			cfg.Dial = func(ctx context.Context, network, addr string) (net.Conn, error) {
				if !strings.HasPrefix(addr, "platform") {
					return dial(ctx, network, addr)
				}
				if tc.in == "dial" {
					panic("injected")
				}
				conn, err := dial(ctx, network, addr)
				return faultyConn{conn, tc.in, time.Now().Add(time.Second)}, err
			}
			cfg.Streams, cfg.Faults = []string{tc.url, "rtmp://10.0.0.1:80/live/sibling"}, fault.NewMonitor(discard)
			cfg.Unit = cfg.Faults.Unit(fault.Recording, nil)
			got := play(cfg, 4*time.Second).Streams
			synctest.Sleep(time.Second)
			if got[0].Status != livekit.StreamInfo_FAILED || got[0].Error != fault.ErrPanic.Error() || cfg.Faults.Counts()["stream"] != 1 {
				t.Errorf("%v: %v, %v", tc, got[0], cfg.Faults.Counts())
			}
			if got[1].Status != livekit.StreamInfo_FINISHED || len(server.audio) < 190 || cfg.Unit.Failed() {
				t.Errorf("%v: the sibling got %d packets: %v", tc, len(server.audio), got[1])
			}
		})
	}
}

type filesFunc func(name string, data []byte)

func (f filesFunc) Write(_ context.Context, name string, data []byte) (string, error) {
	f(name, data)
	return name, nil
}

func (f filesFunc) Update(ctx context.Context, name string, change func([]byte, bool) ([]byte, error)) (string, error) {
	data, _ := change(nil, false)
	return f.Write(ctx, name, data)
}

func (filesFunc) Size(context.Context, string) (int64, error) { return 0, errors.ErrUnsupported }

func TestPanicInSegmentsFailsTheRecording(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var failure error
		faults := fault.NewMonitor(discard)
		play(Config{
			Dir: t.TempDir(), Clock: time.Now().Add, Audio: true, Log: discard, Unit: faults.Unit(fault.Recording, func(err error) { failure = err }),
			Segments: &Segments{Files: filesFunc(func(string, []byte) { panic("injected") }), Writer: paris.get, Length: time.Second},
		}, 3*time.Second)
		synctest.Wait() // the unit learns of a panic after the deferred calls that end the output
		if !errors.Is(failure, fault.ErrPanic) || faults.Counts()["recording"] != 1 {
			t.Errorf("%v, %v", failure, faults.Counts())
		}
	})
}

func TestEndedStreamsAreForgotten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := New(Config{Log: discard})
		defer c.Close(context.Background())
		for range 100 {
			c.Stream([]string{"rtmp://platform/live/key"})
			c.Stream(nil)
			synctest.Wait()
		}
		if n := len(c.Results().Streams); n > 50 {
			t.Errorf("%d results", n)
		}
	})
}

// The HLS output spools each segment to disk, which can take long.
func TestStreamsDoNotWaitForSegments(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var c *Cast
		cuts := 0
		// The clock is read while a segment is cut. Waiting for a mutex would stop virtual time, so only try it.
		clock := func(at time.Duration) time.Time {
			cuts++
			synctest.Wait()
			if !c.mu.TryLock() {
				t.Error("the lock of the streams is held while a segment is cut")
				return origin
			}
			defer c.mu.Unlock()
			return origin.Add(at)
		}
		c = New(Config{
			Dir: t.TempDir(), Clock: clock, Audio: true, Video: true, Log: discard,
			Segments: &Segments{Files: filesFunc(func(string, []byte) {}), Writer: paris.get, Length: time.Second},
		})
		feed(c, 0, 3*time.Second, time.Second)
		err := c.Close(t.Context())
		if err != nil || cuts != 3 {
			t.Errorf("%d segments, error %v", cuts, err)
		}
	})
}
