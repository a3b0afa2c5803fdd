package feed

import (
	"bytes"
	"context"
	"encoding/hex"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/url"
	"testing"
	"testing/synctest"
	"time"

	"github.com/abema/go-mp4"
	"github.com/bluenviron/gortmplib"
	"github.com/bluenviron/gortmplib/pkg/message"

	"maille/bench/sim"
	"maille/node/limits/rejection"
	"maille/relay"
	"maille/relay/fault"
)

const (
	rtmpAddr  = "10.0.0.1:1935"
	frameTime = 20 * time.Millisecond
)

// rig is a node and an encoder on a simulated network.
type rig struct {
	*testing.T
	env     Env
	remote  *sim.Host
	results <-chan result
}

// virtual runs a test in virtual time. handle defaults to that of recordKey.
func virtual(t *testing.T, handle Handler, test func(rig)) {
	synctest.Test(t, func(t *testing.T) {
		network := sim.New(1)
		defer network.Close()
		r := rig{T: t, env: testEnv(network.Host("node", "eu", "10.0.0.1")), remote: network.Host("encoder", "eu", "10.0.0.2")}
		if handle == nil {
			handle, r.results = recordKey(r.env, 0)
		} else {
			r.env.Faults = fault.NewMonitor(slog.New(slog.DiscardHandler))
		}
		l, err := ListenRTMP(r.env, rtmpAddr, handle)
		if err != nil {
			t.Fatal(err)
		}
		defer l.Close()
		test(r)
	})
}

func (r rig) publish(key string) (*gortmplib.Client, error) {
	c := &gortmplib.Client{URL: &url.URL{Scheme: "rtmp", Host: rtmpAddr, Path: "/live/" + key}, Publish: true, DialContext: r.remote.DialContext}
	return c, c.Initialize(r.Context())
}

func (r rig) mustPublish() *gortmplib.Client {
	c, err := r.publish("secret")
	if err != nil {
		r.Fatal(err)
	}
	return c
}

// Parameter sets from x264, in the Baseline profile.
const sps320, sps640, pps = "6742c00cd901419f9f011000000300100000030320f142a480", "6742c01ed900a02ff97011000003000100000300320f162e48", "68ce0fc8"

func parameterSet(text string) []mp4.AVCParameterSet {
	nal, _ := hex.DecodeString(text)
	return []mp4.AVCParameterSet{{Length: uint16(len(nal)), NALUnit: nal}}
}

// stream sends a second of H.264 and Opus in real time. The audio comes in bundles of 200 ms, as from MPEG-TS.
func stream(c gortmplib.Conn, sps string, from time.Duration) {
	config := &mp4.AVCDecoderConfiguration{
		ConfigurationVersion: 1, LengthSizeMinusOne: 1,
		NumOfSequenceParameterSets: 1, SequenceParameterSets: parameterSet(sps), NumOfPictureParameterSets: 1, PictureParameterSets: parameterSet(pps),
	}
	config.SetType(mp4.BoxTypeAvcC())
	_ = c.Write(&message.Video{ChunkStreamID: 6, DTS: from, Codec: message.CodecH264, PacketType: message.VideoPacketTypeConfig, AVCConfig: config})
	for i := range 50 {
		at, kind, nal := from+time.Duration(i)*frameTime, message.VideoFrameTypeInterFrame, []byte{0x41, 0x9a, 1}
		if i == 0 {
			kind, nal = message.VideoFrameTypeKeyFrame, append([]byte{0x65}, bytes.Repeat([]byte{0x88}, 60_000)...)
		}
		_ = c.Write(&message.Video{
			ChunkStreamID: 6, DTS: at, Codec: message.CodecH264, PacketType: message.VideoPacketTypeAU, FrameType: kind,
			AU: append([]byte{byte(len(nal) >> 8), byte(len(nal))}, nal...),
		})
		for back := 9; back >= 0 && i%10 == 9; back-- {
			_ = c.Write(&message.AudioExCodedFrames{ChunkStreamID: 4, DTS: at - time.Duration(back)*frameTime, FourCC: message.FourCCOpus, Payload: []byte{0xf8, 0xff, 0xfe}})
		}
		time.Sleep(frameTime)
	}
}

func TestPassThroughSurvivesJumpAndResize(t *testing.T) {
	t.Setenv("PATH", "") // it needs no ffmpeg
	virtual(t, nil, func(r rig) {
		c := r.mustPublish()
		published := time.Duration(relay.Now())
		for i := range time.Duration(3) {
			stream(c, sps320, time.Hour+i*time.Second)
		}
		stream(c, sps640, 0)
		c.Close()
		got := <-r.results
		if got.err != nil || len(got.audio) != 1 || len(got.video) != 1 {
			r.Fatalf("got %+v", got)
		}
		audio, video := got.audio[0].frames[0], got.video[0].frames[0]
		if len(audio) != 200 || len(video) != 200 || !video[150].key || got.video[0].request.Width != 640 || got.videoState.Height != 360 {
			r.Fatalf("got %d audio and %d video frames, %v and %v", len(audio), len(video), got.video[0].request, got.videoState)
		}
		if held := video[0].arrived - published; held < time.Second || audio[0].arrived >= video[0].arrived {
			r.Errorf("participants have %v to subscribe before the first keyframe, or the audio waits too", held)
		}
		for i := 101; i < 200; i++ { // by then, the video has caught up, and the playout delay covers the bundles
			step, offset, apart := video[i].at-video[i-1].at, audio[i].at-video[i].at, audio[i].arrived-video[i].arrived
			if step < frameTime-time.Millisecond || step > 3*frameTime || offset.Abs() > time.Millisecond || apart.Abs() > frameTime {
				r.Fatalf("frame %d follows after %v; its audio is %v later, and is sent %v later", i, step, offset, apart)
			}
		}
	})
}

func TestWrongKeyIsRejected(t *testing.T) {
	virtual(t, nil, func(r rig) {
		if _, err := r.publish("wrong"); err == nil {
			r.Error("the encoder was accepted")
		}
	})
}

func TestSilentEncoderTimesOut(t *testing.T) {
	virtual(t, nil, func(r rig) {
		for _, timeout := range []time.Duration{startTimeout, liveStallTimeout} {
			c := r.mustPublish()
			if timeout == liveStallTimeout {
				stream(c, sps320, 0)
			}
			start := time.Now()
			if err := (<-r.results).err; err == nil || (time.Since(start)-timeout).Abs() > time.Second {
				r.Errorf("got %v after %v, want an error after %v", err, time.Since(start), timeout)
			}
			c.Close()
		}
	})
}

func TestPendingConnectionsAreLimited(t *testing.T) {
	virtual(t, nil, func(r rig) {
		accepted := r.mustPublish() // does not count against the address
		defer accepted.Close()
		var conns []net.Conn
		for range maxPendingPerAddr + 1 {
			conn, err := r.remote.DialContext(r.Context(), "tcp", rtmpAddr)
			if err != nil {
				r.Fatal(err)
			}
			defer conn.Close()
			conns = append(conns, conn)
		}
		start := time.Now()
		for _, conn := range conns {
			_, _ = io.Copy(io.Discard, conn)
		}
		if refused := r.env.Refused.Of(rejection.Connection); refused != 1 || time.Since(start).Round(time.Second) != setupTimeout {
			r.Errorf("%d connections were refused, and the others closed after %v", refused, time.Since(start))
		}
	})
}

func TestPanicEndsOneStream(t *testing.T) {
	errs := make(chan error, 1)
	env := testEnv(nil)
	env.Faults = fault.NewMonitor(env.Log)
	handle := func(ctx context.Context, o *Offer) {
		if o.Key != "secret" {
			panic("in the handler")
		}
		source, _ := o.Accept()
		errs <- Run(ctx, env, source, Options{}, Events{Tracks: func([]Track) { panic("in a callback") }})
	}
	virtual(t, handle, func(r rig) {
		_, _ = r.publish("other")
		c := r.mustPublish()
		defer c.Close()
		stream(c, sps320, 0)
		if err := <-errs; !errors.Is(err, fault.ErrPanic) || r.env.Faults.Counts()["ingress"] != 1 {
			r.Errorf("got %v, and %v", err, r.env.Faults.Counts())
		}
	})
}

func TestPullRTMP(t *testing.T) {
	virtual(t, nil, func(r rig) {
		l, err := r.remote.Listen("tcp", "10.0.0.2:1935")
		if err != nil {
			r.Fatal(err)
		}
		defer l.Close()
		go func() {
			conn, _ := l.Accept()
			defer conn.Close()
			if s := (&gortmplib.ServerConn{RW: conn}); s.Initialize() == nil && s.AcceptConn() == nil && s.URL.Path == "/app/name" && s.AcceptAction() == nil {
				stream(s, sps320, 0)
			}
		}()
		if got := record(r.Context(), r.env, URL("rtmp://10.0.0.2/app/name"), Options{}); got.err != nil || len(got.video[0].frames[0]) != 50 {
			r.Errorf("got %+v", got)
		}
	})
}
