package rtmp

import (
	"bytes"
	"errors"
	"io"
	"runtime"
	"slices"
	"testing"
	"time"

	"github.com/bluenviron/gortmplib/pkg/message"

	"maille/node/ingress/av"
)

func TestStreamKey(t *testing.T) {
	for _, tt := range [][2]string{{"live", "key"}, {"live/key", ""}, {"live/key/", ""}, {"", "live/key"}, {"live?a=/b", "key?c=/d"}, {"x", " key\n"}} {
		if got := streamKey(tt[0], tt[1]); got != "key" {
			t.Errorf("%q: got %q", tt, got)
		}
	}
}

func TestTags(t *testing.T) {
	const audio, video = uint8(message.TypeAudio), uint8(message.TypeVideo)
	var parser tags
	for i, tt := range []struct {
		kind   uint8
		body   string
		tag    av.Tag // of the frame, whose data is "data"
		offset time.Duration
		err    error
	}{
		{kind: video, body: "\x17\x01\x00\x00\x00data"}, // before the configuration
		{kind: video, body: "\x17\x00\x00\x00\x00config"},
		{kind: video, body: "\x27\x01\x00\x00\x28data", tag: av.TagH264, offset: 40},
		{kind: video, body: "\x27\x01\xff\xff\xd8data", tag: av.TagH264, offset: -40},
		{kind: video, body: "\x17\x02\x00\x00\x00"},
		{kind: video, body: "\x90hvc1config"},
		{kind: video, body: "\x91hvc1\x00\x00\x28data", tag: av.TagH265, offset: 40},
		{kind: video, body: "\x93hvc1data", tag: av.TagH265},
		{kind: video, body: "\x12sorenson", err: errVideoCodec},
		{kind: audio, body: "\xaf\x01data"},
		{kind: audio, body: "\xaf\x00\x12\x10"},
		{kind: audio, body: "\xaf\x01data", tag: av.TagAAC},
		{kind: audio, body: "\x2fdata", tag: av.TagMP3},
		{kind: audio, body: "\x91Opusdata", tag: av.TagOpus},
		{kind: audio, body: "\xb2speex", err: errAudioCodec},
	} {
		f, err := parser.parse(tt.kind, time.Second, []byte(tt.body))
		if err != tt.err || (tt.tag == "") != (f.Data == nil) ||
			tt.tag != "" && (f.Stream.Tag != tt.tag || string(f.Data) != "data" || f.PTS-f.DTS != tt.offset*time.Millisecond) {
			t.Errorf("tag %d: got %+v, %v", i, f, err)
		}
	}
}

// replay is a peer that sends fixed bytes and ignores the answers.
func replay(parts ...[]byte) io.ReadWriter {
	return struct {
		io.Reader
		io.Writer
	}{bytes.NewReader(slices.Concat(parts...)), io.Discard}
}

// chunk returns the first chunk of a message of the given size.
func chunk(stream byte, kind message.Type, size int, body []byte) []byte {
	return append([]byte{stream, 0, 0, 0, byte(size >> 16), byte(size >> 8), byte(size), byte(kind), 0, 0, 0, 0}, body...)
}

var hugeChunks = chunk(2, message.TypeSetChunkSize, 4, []byte{0, 0x90, 0, 0})

func readAll(c *Conn) error {
	for {
		if _, err := c.ReadFrame(); err != nil {
			return err
		}
	}
}

func TestUnacceptedPeerCostsLittleMemory(t *testing.T) {
	c := newConn(replay(hugeChunks, chunk(4, message.TypeVideo, 9<<20, make([]byte, 2*maxSetupSize))))
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	err := readAll(c)
	runtime.ReadMemStats(&after)
	if used := after.TotalAlloc - before.TotalAlloc; !errors.Is(err, errTooLarge) || used > 1<<20 {
		t.Errorf("allocated %d bytes, and got %v", used, err)
	}
}

func TestAcceptedPeerIsLimited(t *testing.T) {
	const size = 1 << 20
	setSize := chunk(2, message.TypeSetChunkSize, 4, []byte{0, 0x10, 0, 0})
	nested := bytes.Repeat([]byte{3, 0, 1, 'a'}, size/4) // AMF0 objects
	var complete, unfinished []byte
	for stream := range byte(12) {
		complete = append(complete, chunk(3+stream, message.TypeCommandAMF0, size, nested)...)
		unfinished = append(unfinished, chunk(3+stream, message.TypeVideo, size+1, nested)...)
	}
	for want, data := range map[error][]byte{io.EOF: complete, errTooLarge: unfinished, errMalformed: chunk(2, message.TypeSetChunkSize, 4, make([]byte, 4))} {
		c := newConn(replay(setSize, data))
		if err := c.Accept(); err != nil {
			t.Fatal(err)
		}
		if err := readAll(c); !errors.Is(err, want) {
			t.Errorf("got %v, want %v", err, want)
		}
	}
}

func TestFCPublishIsAnswered(t *testing.T) {
	var in, out bytes.Buffer
	_ = newConn(&in).send(newCommand(0, "releaseStream", 2, nil, "key"), newCommand(0, "FCPublish", 3, nil, "key"))
	_, _ = newConn(struct {
		io.Reader
		io.Writer
	}{&in, &out}).awaitPublish()
	encoder := newConn(&out)
	for _, want := range []command{{name: "_result", id: 2}, {name: "_result", id: 3}, {name: "onFCPublish"}} {
		m, err := encoder.read()
		if err != nil {
			t.Fatalf("got %v, want %v", err, want)
		}
		if got := parseCommand(m); got.name != want.name || got.id != want.id {
			t.Errorf("got %v, want %v", got, want)
		}
	}
}

func FuzzConn(f *testing.F) {
	var b bytes.Buffer
	_ = newConn(&b).send(newCommand(0, "connect", 1, status("a", "b", "c")), newCommand(0, "createStream", 2, nil), newCommand(0, "publish", 3, nil, "key"))
	f.Add(slices.Concat(b.Bytes(), chunk(4, message.TypeVideo, 6, []byte("\x17\x00\x00\x00\x00a")), chunk(5, message.TypeAudio, 4, []byte("\xaf\x00\x12\x10"))))
	f.Fuzz(func(_ *testing.T, data []byte) {
		c := newConn(replay(data))
		if _, err := c.awaitPublish(); err == nil && c.Accept() == nil {
			_ = readAll(c)
		}
	})
}

func FuzzTags(f *testing.F) {
	f.Add(uint8(message.TypeVideo), []byte("\x91hvc1\x00\x00\x28data"))
	f.Add(uint8(message.TypeAudio), []byte("\x90OpusOpusHead\x01\x02"))
	f.Add(uint8(message.TypeDataAMF0), []byte("\x03\x00\x05width\x00\x40\x84\x00\x00\x00\x00\x00\x00\x00\x00\x09"))
	f.Fuzz(func(t *testing.T, kind uint8, body []byte) {
		if frame, _ := new(tags).parse(kind, 0, body); len(frame.Data) > 0 && frame.Stream == nil {
			t.Fatal("a frame has no stream")
		}
	})
}
