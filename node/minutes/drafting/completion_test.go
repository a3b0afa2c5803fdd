package drafting

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/fasttest"
	"maille/node/models/endpoint/endpointtest"
	"maille/node/transcripts/transcript"
	"maille/node/util/pause"
)

const budget = `{"summary":"Le budget est examiné."}`

// exchange is one request to a scripted server.
type exchange struct {
	http.ResponseWriter
	r       *http.Request
	request chatRequest
	number  int // from 1
}

func (x exchange) send(text string) {
	io.WriteString(x, text)
	x.ResponseWriter.(http.Flusher).Flush()
}

func (x exchange) wait(d time.Duration) bool { return pause.For(x.r.Context(), d) }

func (x exchange) delta(field, text string) {
	x.send(fmt.Sprintf("data: {\"choices\":[{\"finish_reason\":null,\"delta\":{%q:%q}}]}\n\n", field, text))
}

func (x exchange) finish(reason string) {
	x.send(fmt.Sprintf("data: {\"choices\":[{\"finish_reason\":%q,\"delta\":{}}]}\r\n\r\n", reason))
}

// readPrompt sends what llama.cpp can send before its first token.
func (x exchange) readPrompt(d time.Duration) {
	x.send(`data: {"choices":[{"finish_reason":null,"delta":{"role":"assistant","content":null}}]}` + "\n\n")
	for end := time.Now().Add(d); time.Now().Before(end) && x.wait(min(30*time.Second, time.Until(end))); {
		x.send(":\n\n")
	}
}

func (x exchange) stream(text string, interval time.Duration) {
	for _, r := range text {
		x.delta("content", string(r))
		x.wait(interval)
	}
	x.finish("stop")
	x.send("data: {\"choices\":[],\"usage\":{}}\n\ndata: [DONE]")
}

func (x exchange) whole(text string) {
	x.send(fmt.Sprintf(`{"choices":[{"finish_reason":"stop","message":{"content":%q}}]}`, text))
}

type outcomeOfWrite struct {
	minutes  Minutes
	err      error
	requests []chatRequest
	progress []Progress
	took     time.Duration
}

// writeWith must run in a bubble. Without lines, it uses one sentence.
func writeWith(t *testing.T, server func(exchange), lines ...Line) (o outcomeOfWrite) {
	requests := make(chan chatRequest, 100)
	dial := endpointtest.Serve(t, func(w http.ResponseWriter, r *http.Request) {
		var request chatRequest
		body, _ := io.ReadAll(r.Body)
		if err := json.Unmarshal(body, &request); err != nil {
			t.Error(err)
		}
		requests <- request
		server(exchange{w, r, request, len(requests)})
	})
	report := func(p Progress) { o.progress = append(o.progress, p) }
	c, err := New(Options{URL: "http://chat.test/v1", Dial: dial, Progress: report})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if lines == nil {
		lines = []Line{{Speaker: "Ada", Text: "Le budget est examiné."}}
	}
	started := time.Now()
	o.minutes, o.err = c.Write(t.Context(), "fr", lines)
	o.took = time.Since(started)
	for len(requests) > 0 {
		o.requests = append(o.requests, <-requests)
	}
	return o
}

func (o outcomeOfWrite) wantMinutes(t *testing.T, requests int) {
	t.Helper()
	if o.err != nil || o.minutes.Summary != "Le budget est examiné." || len(o.requests) != requests {
		t.Errorf("summary %q after %d requests, want %d: %v", o.minutes.Summary, len(o.requests), requests, o.err)
	}
}

func bubble(t *testing.T, name string, test func(*testing.T)) {
	t.Run(name, func(t *testing.T) { synctest.Test(t, test) })
}

func TestSlowServerGetsOneRequest(t *testing.T) {
	for name, server := range map[string]func(exchange, time.Duration){
		"ignores stream": func(x exchange, d time.Duration) { x.wait(d); x.whole(budget) },
		"sends spaces":   func(x exchange, d time.Duration) { x.send("\n \n"); x.wait(d); x.whole(budget) },
		"late headers":   func(x exchange, d time.Duration) { x.wait(d); x.stream(budget, time.Second) },
		"early headers":  func(x exchange, d time.Duration) { x.readPrompt(d); x.stream(budget, time.Second) },
		"writes for 6 h": func(x exchange, d time.Duration) { x.readPrompt(d); x.stream(budget, 10*time.Minute) },
		"thinks for 3 h": func(x exchange, d time.Duration) {
			x.readPrompt(d)
			for range 3 {
				x.delta("reasoning_content", `{"summary":"draft"}`)
				x.wait(10 * time.Minute)
				x.delta("reasoning", "hm")
				x.wait(10 * time.Minute)
				x.send(`data: {"choices":[{"delta":{"content":[{"type":"thinking","thinking":[]}]}}]}` + "\n\n")
				x.wait(10 * time.Minute)
			}
			x.stream(budget, 0)
		},
	} {
		for _, delay := range []time.Duration{320 * time.Second, 50 * time.Minute} {
			bubble(t, fmt.Sprint(name, " after ", delay), func(t *testing.T) {
				o := writeWith(t, func(x exchange) { server(x, delay) })
				o.wantMinutes(t, 1)
				if !o.requests[0].Stream || o.took < delay {
					t.Errorf("stream is %t, and it took %v", o.requests[0].Stream, o.took)
				}
			})
		}
	}
}

func TestServerThatNeverAnswersGetsOneRequest(t *testing.T) {
	for name, server := range map[string]func(exchange){
		"silent":   func(x exchange) { x.wait(2 * time.Hour) },
		"comments": func(x exchange) { x.readPrompt(2 * time.Hour) },
	} {
		bubble(t, name, func(t *testing.T) {
			if o := writeWith(t, server); o.err != errNoAnswer || len(o.requests) != 1 || o.took != time.Hour {
				t.Errorf("%d requests in %v: %v", len(o.requests), o.took, o.err)
			}
		})
	}
}

func TestBrokenStreamIsRetried(t *testing.T) {
	fasttest.SkipShortUnlessFull(t)
	// Each starts with a valid answer, which must not be taken for the complete one.
	for name, c := range map[string]struct {
		fail func(exchange)
		want string
	}{
		"stalls":            {func(x exchange) { x.wait(time.Hour) }, "stopped in the middle"},
		"stalls, but pings": {func(x exchange) { x.readPrompt(time.Hour) }, "stopped in the middle"},
		"ends":              {func(exchange) {}, "closed the connection"},
		"ends in a line":    {func(x exchange) { x.send(`data: {"choi`) }, "closed the connection"},
		"aborts":            {func(exchange) { panic(http.ErrAbortHandler) }, "closed the connection"},
		"error event": {
			func(x exchange) {
				x.send("data: {\"error\":{\"code\":503,\"message\":\"secret\"}}\n\ndata: [DONE]\n\n")
			}, "503",
		},
		"error field":    {func(x exchange) { x.send("error: {\"code\":\"secret\"}\n\ndata: [DONE]\n\n") }, "500"},
		"endless line":   {func(x exchange) { x.send("data: " + strings.Repeat("a", 2<<20)) }, "event is larger"},
		"endless stream": {func(x exchange) { x.send(strings.Repeat(":"+filler+"\n", 11_000)) }, "response is larger"},
		"endless answer": {func(x exchange) {
			for range 700 {
				x.delta("content", filler)
			}
		}, "answer is larger"},
	} {
		for _, failures := range []int{1, 3} {
			bubble(t, fmt.Sprint(name, " ", failures), func(t *testing.T) {
				o := writeWith(t, func(x exchange) {
					if x.number > failures {
						x.stream(budget, 0)
						return
					}
					x.delta("content", `{"summary":"draft"}`)
					c.fail(x)
				})
				text := fmt.Sprint(o.err)
				if failures == 1 {
					o.wantMinutes(t, 2)
				} else if !strings.Contains(text, c.want) || strings.Contains(text, "secret") {
					t.Errorf("got %v, want %q", o.err, c.want)
				}
				if o.took > time.Duration(failures)*stallTimeout+2*time.Minute {
					t.Errorf("it took %v", o.took)
				}
			})
		}
	}
}

func TestStreamNeedsOnlyOneOfItsEndings(t *testing.T) {
	for name, end := range map[string]func(exchange){
		"finish_reason": func(x exchange) { x.finish("stop") },
		"[DONE]":        func(x exchange) { x.send("data:[DONE]\n\n") },
	} {
		bubble(t, name, func(t *testing.T) {
			writeWith(t, func(x exchange) { x.delta("content", budget); end(x) }).wantMinutes(t, 1)
		})
	}
}

func TestServerThatCannotStream(t *testing.T) {
	for name, c := range map[string]struct {
		status, requests int
		body             string
	}{
		"400": {status: 400, requests: 2}, "422": {status: 422, requests: 2},
		"500": {status: 500, requests: 3}, "501": {status: 501, requests: 3},
		"garbage": {requests: 3, body: "<html>"}, "other events": {requests: 3, body: "data: hello\n\n"},
		"nothing": {requests: 3},
	} {
		bubble(t, name, func(t *testing.T) {
			o := writeWith(t, func(x exchange) {
				if !x.request.Stream {
					x.wait(50 * time.Minute)
					x.whole(budget)
					return
				}
				x.WriteHeader(cmp.Or(c.status, http.StatusOK))
				x.send(c.body)
			})
			o.wantMinutes(t, c.requests)
			if o.requests[len(o.requests)-1].ResponseFormat == nil {
				t.Error("the schema was dropped too")
			}
		})
	}
}

func TestStreamedPartThatIsTooLongIsSplit(t *testing.T) {
	for name, refuse := range map[string]func(exchange){
		"prompt": func(x exchange) { x.send("data: {\"error\":{\"code\":400}}\n\n") },
		"answer": func(x exchange) { x.delta("content", `{"summary":"Le`); x.finish("length") },
	} {
		bubble(t, name, func(t *testing.T) {
			o := writeWith(t, func(x exchange) {
				if len(x.request.Messages[1].Content) > 2000 {
					refuse(x)
					return
				}
				x.stream(budget, 0)
			}, Line{Speaker: "Ada", Text: filler}, Line{Speaker: "Ada", Text: filler})
			if o.err != nil || o.progress[len(o.progress)-1].Parts < 2 || o.took > 0 {
				t.Errorf("%+v after %v: %v", o.progress[len(o.progress)-1], o.took, o.err)
			}
		})
	}
}

func TestEndlessRateLimitFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := writeWith(t, func(x exchange) {
			x.Header().Set("Retry-After", "600")
			x.WriteHeader(http.StatusTooManyRequests)
		})
		if !strings.Contains(fmt.Sprint(o.err), "429") || o.took != time.Hour {
			t.Errorf("after %v: %v", o.took, o.err)
		}
	})
}

func TestProgress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var lines []Line
		for i := range 10 {
			lines = append(lines, Line{Speaker: "Ada", Text: filler, Start: transcript.Seconds(i)})
		}
		o := writeWith(t, func(x exchange) {
			x.readPrompt(50 * time.Minute)
			decision := fmt.Sprintf(`{"text":"%d","time":"00:00:0%d"}`, x.number, 4*(x.number-1))
			x.stream(`{"summary":"Le budget est examiné.","replaced":[],"decisions":[`+decision+`]}`, 0)
		}, lines...)
		o.wantMinutes(t, 5)
		const words = 9 // in each answer, with its keys
		want := []Progress{
			{Notes, 1, 3, 0, true},
			{Notes, 2, 3, words, true},
			{Notes, 3, 3, 2 * words, true},
			{Reconciliation, 3, 3, 3 * words, true},
			{Summary, 3, 3, 4 * words, true},
		}
		last := o.progress[len(o.progress)-1]
		waits := slices.DeleteFunc(o.progress, func(p Progress) bool { return !p.Waiting })
		if !slices.Equal(waits, want) || last != (Progress{Summary, 3, 3, 5 * words, false}) {
			t.Errorf("got %v, then %v", waits, last)
		}
	})
}

func FuzzChunk(f *testing.F) {
	f.Add([]byte(`{"choices":[{"delta":{"content":"a b","reasoning":"c"},"finish_reason":"stop"}]}`))
	f.Fuzz(func(t *testing.T, data []byte) {
		var c completion
		if hasToken, _ := c.add(data); c.text.Len() > 0 && !hasToken {
			t.Errorf("%q is not a token", c.text.String())
		}
	})
}
