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
	"strings"
	"sync/atomic"
	"time"

	"maille/node/transcribe/endpoint"
	"maille/node/transcribe/languages"
	"maille/node/transcribe/plaintext"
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
	language, format := languages.Code(r.Language), "json"
	if c.diarize && !r.Preview {
		format = "diarized_json"
	} else if !c.plainOnly.Load() {
		format = "verbose_json"
	}
	name := "speech.wav"
	if r.Preview {
		name = PreviewFile
	}
	t, err := c.post(ctx, pcm, name, language, format)
	if format == "verbose_json" && (endpoint.BadRequest(err) || errors.Is(err, endpoint.StatusError(http.StatusNotImplemented))) {
		t, err = c.post(ctx, pcm, name, language, "json")
		c.plainOnly.Store(err == nil)
	}
	if err != nil {
		return Result{}, err
	}
	return Result{Language: cmp.Or(language, languages.Code(t.Language)), Segments: t.turns(r.Audio.duration(whisperRate))}, nil
}

func (c *openAI) post(ctx context.Context, pcm []int16, name, language, format string) (t transcription, err error) {
	var body bytes.Buffer // writing to it cannot fail
	form := multipart.NewWriter(&body)
	for _, field := range [][2]string{{"model", c.model}, {"language", language}, {"response_format", format}} {
		if field[1] != "" {
			_ = form.WriteField(field[0], field[1])
		}
	}
	file, _ := form.CreatePart(textproto.MIMEHeader{
		"Content-Disposition": {multipart.FileContentDisposition("file", name)},
		"Content-Type":        {"audio/wav"},
	})
	_, _ = file.Write(WAV(pcm))
	_ = form.Close()
	err = c.Post(ctx, "/audio/transcriptions", form.FormDataContentType(), body.Bytes(), &t)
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

// transcription is a response in the json, verbose_json or diarized_json format.
type transcription struct {
	Text     *string
	Language string
	Segments []struct {
		Start, End     float64 // seconds
		Speaker, Text  string
		NoSpeech       float64 `json:"no_speech_prob"`
		LogProbability float64 `json:"avg_logprob"`
	}
}

// turns returns the speaker turns of an utterance of the given length.
func (t transcription) turns(length time.Duration) (turns []Segment) {
	room, labelled, silent := maxTextSize, false, len(t.Segments) > 0
	var start time.Duration
	for _, s := range t.Segments {
		silent = silent && noSpeech(s.Text, s.NoSpeech, s.LogProbability)
		text, speaker := spokenText(s.Text, max(0, room)), plaintext.Line(s.Speaker, maxLabelSize)
		if text == "" {
			continue
		}
		room -= len(text) + len(" ")
		labelled = labelled || speaker != ""
		start = offset(s.Start, start, length)
		end := offset(cmp.Or(s.End, length.Seconds()), start, length)
		if n := len(turns); n > 0 && turns[n-1].Speaker == speaker {
			turns[n-1].Text += " " + text
			turns[n-1].End = end
		} else if n < maxTurns {
			turns = append(turns, Segment{Start: start, End: end, Speaker: speaker, Text: text})
		}
	}
	if silent {
		return nil
	}
	if labelled || t.Text == nil {
		return turns
	}
	text := *t.Text
	if strings.HasSuffix(text, "\n") { // whisper.cpp ends each segment with a newline, even within a word
		text = strings.ReplaceAll(text, "\n", "")
	}
	if text = spokenText(text, maxTextSize); text == "" {
		return nil
	}
	return []Segment{{End: length, Text: text}}
}
