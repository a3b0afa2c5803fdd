package asr

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"math"
	"mime/multipart"
	"net/http"
	"net/textproto"
	"slices"
	"strings"
	"sync/atomic"

	"maille/node/models/endpoint"
	"maille/node/util/languages"
)

// whisperRate is the sample rate of Whisper's models, in Hz.
const whisperRate = 16000

// PreviewFile is the file name of a Request.Preview, by which a proxy can count or refuse it.
const PreviewFile = "preview.wav"

type openAI struct {
	*endpoint.Endpoint
	model   string
	diarize bool
	// plainOnly is set once the server has refused verbose_json, the only format with the language and no_speech_prob.
	plainOnly atomic.Bool
	noPrompt  atomic.Bool  // the server has refused a prompt
	checks    atomic.Int64 // see complete
}

func newOpenAI(o Options) (Client, error) {
	e, err := endpoint.New(o.URL, o.Key, o.Dial, o.Proxy, "http", "https")
	if err != nil {
		return nil, err
	}
	return &openAI{Endpoint: e, model: o.Model, diarize: o.Diarize}, nil
}

func (*openAI) SampleRate() int { return whisperRate }
func (*openAI) Streaming() bool { return false }

func (c *openAI) Transcribe(ctx context.Context, r Request) (Result, error) {
	pcm, err := r.Audio.read(ctx, 0, math.MaxInt)
	if err != nil {
		return Result{}, err
	}
	f := form{file: "speech.wav", language: languages.Code(r.Language), format: plainFormat}
	if r.Preview {
		f.file = PreviewFile
	}
	if c.diarize && !r.Preview {
		f.format = diarizedFormat
	} else if !c.plainOnly.Load() {
		f.format = verboseFormat
	}
	if !c.noPrompt.Load() {
		f.prompt = r.Prompt
	}
	t, f, err := c.negotiate(ctx, pcm, f)
	if err != nil {
		return Result{}, err
	}
	length := r.Audio.duration(whisperRate)
	if f.format == verboseFormat && !r.Preview && t.endsEarly(length) {
		t = c.complete(ctx, pcm, f, t)
	}
	language := cmp.Or(f.language, languages.Code(t.Language))
	result := Result{Language: language, Segments: t.turns(length), marks: t.marks(length)}
	if echoes(result.Text(), f.prompt) {
		result.Segments = nil
	}
	return result, nil
}

// The values of response_format.
const plainFormat, verboseFormat, diarizedFormat = "json", "verbose_json", "diarized_json"

// form holds the fields of a request.
type form struct{ file, language, format, prompt string }

// negotiate repeats a refused request without its optional fields, and remembers what the server accepts.
func (c *openAI) negotiate(ctx context.Context, pcm []int16, f form) (t transcription, used form, err error) {
	formats := []string{f.format}
	if f.format == verboseFormat {
		formats = append(formats, plainFormat)
	}
	used = f
	for _, used.prompt = range slices.Compact([]string{f.prompt, ""}) {
		for _, used.format = range formats {
			t, err = c.post(ctx, pcm, used)
			if err == nil && used.format != f.format {
				c.plainOnly.Store(true)
			}
			if err == nil && used.prompt != f.prompt {
				c.noPrompt.Store(true)
			}
			if !endpoint.BadRequest(err) && !errors.Is(err, endpoint.StatusError(http.StatusNotImplemented)) {
				return t, used, err
			}
		}
	}
	return t, used, err
}

// complete asks again for a result that ends early. vLLM builds verbose_json from the segments that the model closes
// with a timestamp, and drops any words after the last one. Such a server is only asked for json from then on.
func (c *openAI) complete(ctx context.Context, pcm []int16, f form, t transcription) transcription {
	const checkLimit = 5 // after which a server has shown that its results are complete
	if c.checks.Add(1) > checkLimit {
		return t
	}
	f.format = plainFormat
	plain, err := c.post(ctx, pcm, f)
	if err != nil || plain.Text == nil || len(strings.Fields(*plain.Text)) <= len(strings.Fields(*t.Text)) {
		return t
	}
	c.plainOnly.Store(true)
	plain.Language = t.Language
	return plain
}

// echoes reports whether a model has answered a noise with its prompt. One or two names may well have been spoken.
func echoes(text, prompt string) bool {
	return strings.Count(prompt, ",") >= 2 && strings.EqualFold(strings.TrimRight(text, "."), prompt)
}

func (c *openAI) post(ctx context.Context, pcm []int16, f form) (t transcription, err error) {
	var body bytes.Buffer // writing to it cannot fail
	parts := multipart.NewWriter(&body)
	for _, field := range [][2]string{
		{"model", c.model}, {"language", f.language}, {"response_format", f.format}, {"prompt", f.prompt},
	} {
		if field[1] != "" {
			_ = parts.WriteField(field[0], field[1])
		}
	}
	file, _ := parts.CreatePart(textproto.MIMEHeader{
		"Content-Disposition": {multipart.FileContentDisposition("file", f.file)},
		"Content-Type":        {"audio/wav"},
	})
	_, _ = file.Write(WAV(pcm))
	_ = parts.Close()
	err = c.Post(ctx, "/audio/transcriptions", parts.FormDataContentType(), body.Bytes(), &t)
	if err == nil && t.Text == nil && t.Segments == nil { // whisper.cpp reports some errors with status 200
		err = errors.New("the response contains no transcription; see the server's log")
	}
	return t, err
}

// WAV returns a WAV file at 16 kHz. whisper.cpp does not accept Opus.
func WAV(pcm []int16) (file []byte) {
	const formatPCM, channels, sampleSize = 1, 1, 2
	size := uint32(sampleSize * len(pcm))
	for _, field := range []any{
		[]byte("RIFF"), 36 + size, []byte("WAVE"),
		[]byte("fmt "), uint32(16), uint16(formatPCM), uint16(channels),
		uint32(whisperRate), uint32(whisperRate * sampleSize), uint16(sampleSize), uint16(8 * sampleSize),
		[]byte("data"), size, pcm,
	} {
		file, _ = binary.Append(file, binary.LittleEndian, field) // fails only for types without a fixed size
	}
	return file
}
