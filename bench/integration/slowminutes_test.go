package integration

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/fasttest"
	"maille/node/config"
	"maille/node/meet/recordings"
	"maille/node/minutes/drafting"
	"maille/proto/livekit"
)

// slowChat is a chat server that streams what the test passes to it. An empty text ends an answer.
type slowChat struct {
	tokens              chan string
	requests, abandoned atomic.Int32
}

func (s *slowChat) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	_, _ = io.Copy(io.Discard, r.Body)
	s.requests.Add(1)
	for {
		select {
		case <-r.Context().Done():
			s.abandoned.Add(1)
			return
		case text := <-s.tokens:
			if text == "" {
				fmt.Fprint(w, "data: [DONE]\n\n")
				return
			}
			fmt.Fprintf(w, "data: {\"choices\":[{\"delta\":{\"content\":%q}}]}\n\n", text)
			w.(http.Flusher).Flush()
		}
	}
}

// startSlowMinutes returns once the chat server has the request for the minutes of a meeting.
func startSlowMinutes(t *testing.T, nodes ...string) (*speechCluster, *slowChat, *visitor) {
	c := startSpeechCluster(t, 89, func(cfg *config.Config) {
		enableMeetings(cfg)
		cfg.Transcribe.Minutes.URL = "http://chat/v1"
	}, nodes...)
	ln, err := c.Net.Host("chat", "paris", fmt.Sprint("10.3.0.", c.hosts.Add(1))).Listen("tcp", ":80")
	check(t, err)
	chat := &slowChat{tokens: make(chan string)}
	server := &httptest.Server{Listener: ln, Config: &http.Server{Handler: chat}}
	server.Start()
	t.Cleanup(func() {
		server.CloseClientConnections()
		server.Close()
	})
	host := c.visit("paris", "Host", c.createMeeting("paris", "").HostLink).enters("host")
	host.act("transcription", object{"on": true, "minutes": true, "language": "fr"})
	newTalker(host.Client, livekit.Encryption_NONE).say()
	host.act("transcription", object{"on": false})
	c.waitFor(time.Minute, "a chat request", func() bool { return chat.requests.Load() == 1 })
	host.Client.Close()
	return c, chat, host
}

// minutesProgress returns the progress that a node lists for each item that has any.
func (v *visitor) minutesProgress(node string) map[string]drafting.Progress {
	v.node = node
	var listed struct{ Items []recordings.Item }
	check(v.c.t, json.Unmarshal([]byte(v.download("/m/api/meetings/"+v.id+"/files")), &listed))
	found := make(map[string]drafting.Progress)
	for _, item := range listed.Items {
		if item.Progress != nil {
			found[item.ID] = *item.Progress
		}
	}
	return found
}

func TestEveryNodeShowsTheProgressOfMinutes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := []string{"paris", "lyon"}
		c, chat, host := startSlowMinutes(t, nodes...)
		expect := func(suffix string, words int, waiting bool) {
			t.Helper()
			time.Sleep(5 * time.Second)
			want := drafting.Progress{Stage: drafting.Notes, Part: 1, Parts: 1, Words: words, Waiting: waiting}
			for _, node := range nodes {
				found := host.minutesProgress(node)
				for id, got := range found {
					if !strings.HasSuffix(id, suffix) || got != want {
						t.Errorf("%s lists %+v for %s, want %+v", node, got, id, want)
					}
				}
				if len(found) != 1 {
					t.Errorf("%s lists %v, want %+v", node, found, want)
				}
			}
		}
		time.Sleep(90 * time.Second) // longer than a shared entry lasts
		expect("-minutes", 0, true)
		chat.tokens <- `{"summary":"Le bud`
		chat.tokens <- `get est`
		expect("-minutes", 4, false)
		chat.tokens <- ` examiné."}`
		chat.tokens <- ""
		id := c.nextEvent("minutes_ready").EgressId
		time.Sleep(propagation)
		if found := host.minutesProgress("lyon"); len(found) > 0 || chat.requests.Load() != 1 {
			t.Errorf("%v after %d requests", found, chat.requests.Load())
		}

		host.act("files/"+id+"-minutes/rewrite", nil)
		c.waitFor(time.Minute, "a second request", func() bool { return chat.requests.Load() == 2 })
		expect("_edited-minutes", 0, true)

		host.expect("", "DELETE", nil)
		c.waitFor(2*time.Minute, "the request to be abandoned", func() bool { return chat.abandoned.Load() == 1 })
	})
}

// Another node would take over after two hours without a renewed claim.
func TestMinutesThatTakeHoursAreWrittenOnce(t *testing.T) {
	fasttest.OnlyIfFull(t)
	synctest.Test(t, func(t *testing.T) {
		c, chat, _ := startSlowMinutes(t, "paris", "lyon")
		time.Sleep(50 * time.Minute)
		for _, token := range strings.SplitAfter(`{"summary": "Le budget de la commune est examiné."}`, " ") {
			if requests, abandoned := chat.requests.Load(), chat.abandoned.Load(); requests != 1 || abandoned > 0 {
				t.Fatalf("%d requests, of which %d were abandoned", requests, abandoned)
			}
			chat.tokens <- token
			time.Sleep(11 * time.Minute)
		}
		chat.tokens <- ""
		if text := string(c.file(c.nextEvent("minutes_ready"), ".md")); !strings.Contains(text, "commune est examiné") {
			t.Errorf("got %s", text)
		}
	})
}
