package asr

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"reflect"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"maille/node/document"
	"maille/node/models/endpoint/endpointtest"
	"maille/node/sip/dsp"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const testKey = "s3cret"

func connect(t *testing.T, o Options, handler http.HandlerFunc) Client {
	o.URL, o.Key, o.Dial = "http://speech.test"+o.URL, testKey, endpointtest.Serve(t, handler)
	c, err := New(o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

func oneSecond() *Audio {
	var a Audio
	a.Append(slices.Repeat([]int16{1000}, whisperRate))
	a.Close()
	return &a
}

func TestOpenAI(t *testing.T) {
	const ms = time.Millisecond
	for name, c := range map[string]struct {
		options                    Options
		language, fields, response string
		want                       Result
	}{
		"language set": {
			Options{URL: "/v1", Model: "large"},
			"fr-CA", "large fr verbose_json", `{"text":" Bonjour.\n"}`,
			Result{Language: "fr", Segments: []Segment{{End: time.Second, Text: "Bonjour."}}},
		},
		"language detected": {
			Options{URL: "/v1/"},
			"", "  verbose_json", `{"language":"french","text":" Bon\njour.\n","segments":[{"text":" Bon"},{"text":"jour."}]}`,
			Result{Language: "fr", Segments: []Segment{{End: time.Second, Text: "Bonjour."}}},
		},
		"no speech": {Options{URL: "/v1/audio/transcriptions"}, "en", " en verbose_json", `{"text":" [BLANK_AUDIO]\n"}`, Result{Language: "en"}},
		"noise": {
			Options{URL: "/v1"},
			"", "  verbose_json", `{"text":" Merci.","segments":[{"text":" Merci.","no_speech_prob":0.7,"avg_logprob":-0.5}]}`,
			Result{},
		},
		"a faint vote": {
			Options{URL: "/v1"},
			"", "  verbose_json", `{"text":" Non.","segments":[{"text":" Non.","no_speech_prob":0.7,"avg_logprob":-0.5}]}`,
			Result{Language: "", Segments: []Segment{{End: time.Second, Text: "Non."}}},
		},
		"speakers": {
			Options{URL: "/v1", Diarize: true},
			"", "  diarized_json",
			`{"text":"all","segments":[{"speaker":"A","start":-1,"end":0.1,"text":"Hi."},{"speaker":"A","start":0.1,"end":0.25,"text":"Ready?"},
			{"speaker":"C","text":"(coughs)"},{"speaker":"B","start":0.5,"end":1e99,"text":"Yes."}]}`,
			Result{Language: "", Segments: []Segment{
				{End: 250 * ms, Speaker: "A", Text: "Hi. Ready?"},
				{Start: 500 * ms, End: time.Second, Speaker: "B", Text: "Yes."},
			}},
		},
	} {
		t.Run(name, func(t *testing.T) {
			client := connect(t, c.options, func(w http.ResponseWriter, r *http.Request) {
				fields := r.FormValue("model") + " " + r.FormValue("language") + " " + r.FormValue("response_format")
				file, _, err := r.FormFile("file")
				if err != nil || fields != c.fields || r.URL.Path != "/v1/audio/transcriptions" || r.Header.Get("Authorization") != "Bearer "+testKey {
					t.Errorf("request for %s with %q and %v: %v", r.URL, fields, r.Header, err)
					return
				}
				data, _ := io.ReadAll(file)
				if clip, err := dsp.ReadClip(data); err != nil || clip.Duration() != time.Second || (clip[9999]+50)/100 != 10 {
					t.Errorf("wrong audio of %v: %v", clip.Duration(), err)
				}
				io.WriteString(w, c.response)
			})
			got, err := client.Transcribe(t.Context(), Request{Audio: oneSecond(), Language: c.language})
			if err != nil || got.Language != c.want.Language || !reflect.DeepEqual(got.Segments, c.want.Segments) {
				t.Errorf("got %v, %v, want %v", got, err, c.want)
			}
		})
	}
}

func TestServerWithoutVerboseJSON(t *testing.T) {
	var formats []string
	c := connect(t, Options{}, func(w http.ResponseWriter, r *http.Request) {
		if formats = append(formats, r.FormValue("response_format")); r.FormValue("response_format") != "json" {
			w.WriteHeader(http.StatusBadRequest)
		}
		io.WriteString(w, `{"text":""}`)
	})
	if err := errors.Join(check(t.Context(), c), check(t.Context(), c)); err != nil ||
		!slices.Equal(formats, []string{"verbose_json", "json", "json"}) {
		t.Errorf("requested %v: %v", formats, err)
	}
}

func TestPromptIsSentUnlessRefused(t *testing.T) {
	var prompts []string
	refuse := false
	c := connect(t, Options{}, func(w http.ResponseWriter, r *http.Request) {
		if prompts = append(prompts, r.FormValue("prompt")); refuse && r.FormValue("prompt") != "" {
			w.WriteHeader(http.StatusBadRequest)
		}
		io.WriteString(w, `{"text":"A, B, C."}`)
	})
	var texts []string
	for _, refuse = range []bool{false, true, true} {
		result, _ := c.Transcribe(t.Context(), Request{Audio: oneSecond(), Prompt: "A, B, C"})
		texts = append(texts, result.Text())
	}
	if !slices.Equal(prompts, []string{"A, B, C", "A, B, C", "A, B, C", "", ""}) || texts[0] != "" || texts[2] == "" {
		t.Errorf("sent %q, and got %q", prompts, texts)
	}
}

func TestWordsAfterTheLastTimestampAreKept(t *testing.T) {
	requests := 0
	c := connect(t, Options{}, func(w http.ResponseWriter, r *http.Request) {
		if requests++; r.FormValue("response_format") == "json" {
			io.WriteString(w, `{"text":"Il est voté. Merci à tous."}`)
		} else {
			io.WriteString(w, `{"text":"Il est voté.","segments":[{"start":0,"end":1,"text":"Il est voté."}]}`)
		}
	})
	for range 2 {
		result, err := c.Transcribe(t.Context(), Request{Audio: Whole(make([]int16, 3*whisperRate))})
		if result.Text() != "Il est voté. Merci à tous." || requests > 3 {
			t.Errorf("got %v after %d requests: %v", result, requests, err)
		}
	}
}

func check(ctx context.Context, c Client) error {
	_, err := c.Transcribe(ctx, Request{Audio: Whole(make([]int16, c.SampleRate()))})
	return err
}

func TestServerFailures(t *testing.T) {
	for _, c := range []struct {
		api        string
		status     int // 0 for no response
		body, want string
		rejected   bool
	}{
		{OpenAI, 401, testKey, "check the key", true},
		{Kyutai, 401, testKey, "check the key", true},
		{OpenAI, 307, "", "307", true},
		{Kyutai, 307, "", "307", true},
		{OpenAI, 404, "", "404", false},
		{OpenAI, 429, "", "429", false},
		{OpenAI, 503, "", "503", false},
		{OpenAI, 200, "<html>", "format", false},
		{OpenAI, 200, `{"error":"no model"}`, "no transcription", false},
		{OpenAI, 200, `{"text":"` + strings.Repeat("a", 1<<20) + `"}`, "larger than", false},
		{OpenAI, 0, "", "timeout", false},
		{Kyutai, 0, "", "timeout", false},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			err := check(ctx, connect(t, Options{API: c.api}, func(w http.ResponseWriter, r *http.Request) {
				if io.Copy(io.Discard, r.Body); c.status == 0 {
					<-t.Context().Done()
					return
				}
				w.Header().Set("Location", "/elsewhere")
				w.WriteHeader(c.status)
				io.WriteString(w, c.body)
			}))
			if err == nil || !strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), testKey) || errors.Is(err, ErrRejected) != c.rejected {
				t.Errorf("%s, status %d: got %v, want %q with rejected = %v", c.api, c.status, err, c.want, c.rejected)
			}
		})
	}
}

func TestSpokenText(t *testing.T) {
	for text, want := range map[string]string{
		" (keyboard clicking) *rires* ...":                   "",
		"♪ ♪":                                                "",
		">> So [Music] yes. (applause) Next":                 "So yes. Next",
		"l'Union (UE) paie 2 * 3 * 4":                        "l'Union (UE) paie 2 * 3 * 4",
		"Sous-titres réalisés par la communauté d'Amara.org": "",
		"Oui. Sous-titrage ST' 501":                          "Oui.",
		"Thanks for watching!":                               "",
		"Merci d'avoir regardé le dossier.":                  "Merci d'avoir regardé le dossier.",
		"Sous-titres par défaut, oui.":                       "Sous-titres par défaut, oui.",
		"Non, non, non, non.":                                "Non, non, non, non.",
		"So " + strings.Repeat("I don't know. ", 9) + "I":    "So I don't know.",
		"<|en|>42": "42",
	} {
		if got := spokenText(text, maxTextSize); got != want {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}

func FuzzTranscription(f *testing.F) {
	f.Add(`{"text":"\u0000` + strings.Repeat("é", maxTextSize) + `"}`)
	f.Add(`{"segments":[` + strings.Repeat(`{"speaker":"A\n","start":9,"end":-1e300,"text":"one two three"},`, 200) + `{}]}`)
	f.Fuzz(func(t *testing.T, response string) {
		var parsed transcription
		_ = json.Unmarshal([]byte(response), &parsed)
		size := 0
		for _, s := range parsed.turns(time.Second) {
			size += len(s.Text)
			clean := s.Text == document.Line(s.Text, maxTextSize) && s.Speaker == document.Line(s.Speaker, maxLabelSize)
			if !clean || s.Text == "" || size > maxTextSize || s.Start < 0 || s.End < s.Start || s.End > time.Second {
				t.Fatalf("%+v", s)
			}
		}
	})
}
