package main

import (
	"bytes"
	"context"
	"mime/multipart"
	"time"

	"maille/node/models/endpoint"
	"maille/node/subtitles/asr"
)

// transcribeWhole returns the words of a clip with the time at which each one ends, which needs fields that only
// whisper.cpp has.
func transcribeWhole(ctx context.Context, c clip) (t timedText, err error) {
	var body bytes.Buffer // writing to it cannot fail
	form := multipart.NewWriter(&body)
	for name, value := range map[string]string{
		"language": c.language, "response_format": "verbose_json",
		"no_timestamps": "false", "max_len": "1", "split_on_word": "true", // a segment for each word
	} {
		_ = form.WriteField(name, value)
	}
	file, _ := form.CreateFormFile("file", "speech.wav")
	_, _ = file.Write(asr.WAV(c.pcm))
	_ = form.Close()
	server, err := endpoint.New(loopback+fullContextPort+"/v1", "", nil, "", "http")
	if err != nil {
		return t, err
	}
	defer server.Close()
	var response struct {
		Segments []struct {
			Text string
			End  float64
		}
	}
	err = server.Post(ctx, "/audio/transcriptions", form.FormDataContentType(), body.Bytes(), &response)
	for _, s := range response.Segments {
		t.add(s.Text, time.Duration(s.End*float64(time.Second)))
	}
	return t, err
}
