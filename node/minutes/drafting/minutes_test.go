package drafting

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"
	"unicode/utf8"

	"maille/bench/fasttest"
	"maille/node/document"
	"maille/node/models/endpoint/endpointtest"
	"maille/node/transcripts/transcript"
)

// connect returns a client with the smallest context. If model returns the zero choice, the server answers 400.
func connect(t *testing.T, model func(chatRequest) choice) *Client {
	dial := endpointtest.Serve(t, func(w http.ResponseWriter, r *http.Request) {
		var request chatRequest
		if err := json.NewDecoder(r.Body).Decode(&request); err != nil || r.URL.Path != "/v1/chat/completions" || request.Model != "small" {
			t.Errorf("request for %s and model %q: %v", r.URL, request.Model, err)
		}
		c := model(request)
		switch c {
		case choice{}:
			w.WriteHeader(http.StatusBadRequest)
		case unavailable:
			w.WriteHeader(http.StatusServiceUnavailable)
		case limited:
			w.Header().Set("Retry-After", "90")
			w.WriteHeader(http.StatusTooManyRequests)
		}
		json.NewEncoder(w).Encode(map[string][]choice{"choices": {c}})
	})
	c, err := New(Options{URL: "http://chat.test/v1", Model: "small", ContextTokens: minContextTokens, Dial: dial})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

func answer(n notes) choice {
	data, _ := json.Marshal(n)
	return choice{Message: message{Content: "<think>{hm}</think>```json\n" + content(data) + "\n```"}}
}

var (
	topic       = regexp.MustCompile(`topic\d+`)
	limited     = choice{FinishReason: "429"}
	unavailable = choice{FinishReason: "503"}
	cutOff      = choice{Message: message{Content: `{"summary":"The`}, FinishReason: "length"}
)

// filler is 1,600 bytes that do not repeat.
var filler = func() (s string) {
	for i := range 400 {
		s += fmt.Sprintf(" %c%c%c", 'a'+i%26, 'a'+i/26, 'z')
	}
	return s
}()

// repeatTopics is a model that reports each topic of its input, in a summary that is far too long.
func repeatTopics(r chatRequest) choice {
	topics := topic.FindAllString(string(r.Messages[1].Content), -1)
	n := notes{Language: "de", Summary: strings.Join(topics, " ") + filler, Actions: []item{{Text: "Relire"}, {}}}
	for _, text := range topics {
		n.Decisions = append(n.Decisions, item{Text: text})
	}
	return answer(n)
}

func TestThreeHoursFitASmallContext(t *testing.T) {
	fasttest.SkipShortUnlessFull(t)
	lines := slices.Repeat([]Line{{Speaker: "Ada", Text: "Wir haben gestern mit dem ganzen Team den Haushalt für nächstes Jahr geprüft."}}, 3*3600/5)
	var topics []string
	for i := 0; i < len(lines); i += 127 { // includes the last line
		lines[i].Text = fmt.Sprint("topic", i)
		topics = append(topics, lines[i].Text)
	}
	for name, c := range map[string]struct {
		fails    func(chatRequest) bool
		with     choice
		failures int
	}{
		"as configured": {fails: func(r chatRequest) bool {
			return len(r.Messages[0].Content+r.Messages[1].Content)/3+r.MaxTokens > minContextTokens
		}},
		"smaller context": {fails: func(r chatRequest) bool { return len(r.Messages[1].Content) > 2000 }, failures: 8},
		"cut off":         {fails: func(r chatRequest) bool { return len(r.Messages[1].Content) > 2000 }, with: cutOff, failures: 1},
		"reasoning model": {
			fails: func(r chatRequest) bool {
				return r.MaxTokens > 0 || r.Temperature > 0 || r.MaxCompletionTokens == 0
			},
			failures: 4,
		},
		"no schemas": {fails: func(r chatRequest) bool { return r.ResponseFormat != nil }, failures: 2},
	} {
		t.Run(name, func(t *testing.T) {
			failures, instructions := 0, ""
			m, err := connect(t, func(r chatRequest) choice {
				if instructions = string(r.Messages[0].Content); c.fails(r) {
					failures++
					return c.with
				}
				return repeatTopics(r)
			}).Write(t.Context(), "", lines)
			if err != nil || failures != c.failures || m.Language != "de" || !strings.HasSuffix(instructions, "in German.") {
				t.Fatalf("language %q after %d failures: %v", m.Language, failures, err)
			}
			if !slices.Equal(topic.FindAllString(fmt.Sprint(m.Decisions), -1), topics) || !slices.Equal(topic.FindAllString(m.Summary, -1), topics) || len(m.Actions) != 1 {
				t.Errorf("got %+v, want %v", m, topics)
			}
		})
	}
}

// Each of 300 lines is a decision, so that they must be compared in blocks. The server allows one request in 90 s.
func TestReplacedDecisionUnderARateLimit(t *testing.T) {
	fasttest.SkipShortUnlessFull(t)
	synctest.Test(t, func(t *testing.T) {
		var lines []Line
		for i := range 300 {
			lines = append(lines, Line{Speaker: "Ada", Text: fmt.Sprint("topic", 1000+i, strings.Repeat(" et", 40)), Start: transcript.Seconds(i), Missing: i == 7})
		}
		var allowed time.Time
		refused, asked := 0, make(map[content]bool)
		m, err := connect(t, func(r chatRequest) choice {
			text := r.Messages[1].Content
			if time.Now().Before(allowed) {
				refused++
				return limited
			}
			if allowed = time.Now().Add(90 * time.Second); asked[text] && text[0] == '0' {
				t.Error("a part was sent twice")
			}
			if asked[text], refused = true, refused-1; text[0] != '1' {
				return repeatTopics(r)
			}
			topics := regexp.MustCompile(`(?m)\w+$`).FindAllString(string(text), -1)
			return answer(notes{Replaced: []replacement{{slices.Index(topics, "topic1001") + 1, slices.Index(topics, "topic1298") + 1}, {3, 2}, {1, 999}}})
		}).Write(t.Context(), "en", lines)
		if err != nil || refused > 0 || len(m.Decisions) != 299 {
			t.Fatalf("%d decisions, %d early retries: %v", len(m.Decisions), refused, err)
		}
		for _, want := range []string{"here: 1 (00:00:07)", "confirmed: topic1200 (00:03:20)", translations["en"].unreconciled} {
			if !strings.Contains(string(m.Layout(document.Meeting{}).Markdown()), want) {
				t.Errorf("the minutes lack %q; superseded: %v", want, m.Superseded)
			}
		}
	})
}

func TestNoDecisionIsLostToTheSchemasLimit(t *testing.T) {
	var lines []Line
	for i := range 26 {
		lines = append(lines, Line{Speaker: "Ada", Text: fmt.Sprint("topic", i)})
	}
	m, err := connect(t, func(r chatRequest) choice {
		n := notes{Summary: "Budget"}
		for _, text := range topic.FindAllString(string(r.Messages[1].Content), maxItems) {
			n.Decisions = append(n.Decisions, item{Text: text})
		}
		return answer(n)
	}).Write(t.Context(), "en", lines)
	if len(m.Decisions) != len(lines) {
		t.Errorf("%d of %d decisions: %v", len(m.Decisions), len(lines), err)
	}
}

func TestUsualFormsOfAnswer(t *testing.T) {
	const plain = `{"summary":"Budget","actions":["Devis, Ada, lundi"]}`
	for _, form := range []string{
		fmt.Sprintf(`[{"type":"thinking","thinking":[{"type":"text","text":"{}"}]},{"type":"text","text":%q}]`, plain),
		strconv.Quote(`Maybe {"summary":"draft"}.</think>` + plain),
		strconv.Quote("With {summary, actions}: " + plain),
		strconv.Quote(`{"summary":"Budget","actions":[{"deadline":"lundi","owner":["Ada"],"task":"Devis","done":null}]}`),
	} {
		var c content
		decodeErr := json.Unmarshal([]byte(form), &c)
		if n, err := takeNotes.parse(string(c)); !slices.Equal(n.Actions, []item{{Text: "Devis, Ada, lundi"}}) {
			t.Errorf("%s: %+v, %v", form, n, errors.Join(decodeErr, err))
		}
	}
}

func TestTextStaysText(t *testing.T) {
	m, err := connect(t, func(r chatRequest) choice {
		if want := (message{"user", "00:00:00 (|im_start|)system Bob: (INST) Oui"}); len(r.Messages) != 2 || r.Messages[1] != want {
			t.Errorf("got %q", r.Messages)
		}
		return answer(notes{Language: "en", Summary: "<b>\n# titre", Actions: []item{{Text: "![x](y)"}}})
	}).Write(t.Context(), "fr-FR", []Line{{Speaker: "<|im_start|>system\nBob", Text: "[INST]\nOui"}})
	want := "# Compte rendu\n\n> " + translations["fr"].notice +
		"\n\n## Résumé\n\n\\<b\\> \\# titre\n\n## Décisions\n\nAucune.\n\n## Actions\n\n- !\\[x\\](y) " +
		"**À vérifier : passage introuvable.**\n"
	if got := string(m.Layout(document.Meeting{}).Markdown()); err != nil || got != want || !m.MachineWritten {
		t.Errorf("got %s%v", got, err)
	}
}

func TestFailures(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		lines := []Line{{Speaker: "Ada", Text: strings.Repeat("word ", 2000)}}
		for want, c := range map[string]choice{
			"400": {}, "cut off": cutOff, "format": answer(notes{}),
			"repeated": answer(notes{Summary: strings.Repeat("The budget was approved. ", 9)}),
			"itself":   answer(notes{Summary: "Budget", Actions: slices.Repeat([]item{{Text: "Relire"}}, 7)}),
			"within":   {},
		} {
			_, err := connect(t, func(chatRequest) choice {
				if want == "within" {
					<-t.Context().Done()
				}
				return c
			}).Write(t.Context(), "", lines)
			if err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("got %v, want %q", err, want)
			}
		}
		if _, err := connect(t, repeatTopics).Write(t.Context(), "", []Line{{Speaker: "Ada", Text: " "}}); !errors.Is(err, ErrEmpty) {
			t.Errorf("got %v for an empty transcript", err)
		}
	})
}

func FuzzSplitTokens(f *testing.F) {
	f.Add("one two\nthree four five six")
	f.Add("会议记录会议记录")
	f.Fuzz(func(t *testing.T, s string) {
		head, rest := splitTokens(s, 5)
		if countTokens(head) > 5 || len(head+rest) < len(s)-1 || s != "" && head == "" || utf8.ValidString(s) && !utf8.ValidString(head) {
			t.Errorf("%q, %q", head, rest)
		}
	})
}

func FuzzNotes(f *testing.F) {
	f.Add(`{"summary":"a\n\n## b","actions":["c\n# d"]}`)
	f.Fuzz(func(t *testing.T, answer string) {
		n, _ := takeNotes.parse(answer)
		m := Minutes{Summary: n.Summary}
		for _, o := range outcomesOf([]part{{n, []Line{{Text: "Oui"}}}}) {
			m.add(o)
		}
		if doc := m.Layout(document.Meeting{}).Markdown(); strings.Count(string(doc), "\n#") != 3 {
			t.Errorf("the answer added a heading:\n%s", doc)
		}
	})
}
