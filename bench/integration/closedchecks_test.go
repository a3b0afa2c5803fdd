package integration

import (
	"bufio"
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"time"

	"maille/node/meet/rights"
	"maille/proto/livekit"
)

// observe has the owner say and write a line, and compares what everyone gets with the model.
func (j *jury) observe() {
	type counts struct{ audio, video uint64 }
	receivedBy := func(a *attendee) (packets counts) {
		for _, p := range a.clients {
			packets.audio += p.Packets(j.microphone.microphone.Info.Sid)
			packets.video += p.Packets(j.camera)
		}
		return packets
	}
	fromCaller := func() (packets uint64) {
		for _, track := range j.callerInfo().GetTracks() {
			packets += j.chair.Packets(track.Sid)
		}
		return packets
	}
	time.Sleep(propagation / 2)
	defer j.noteStage(time.Now())
	before, callerBefore := make(map[*attendee]counts), fromCaller()
	for _, a := range j.people {
		before[a] = receivedBy(a)
	}
	j.write(j.chair, true)
	j.speak(0)

	for _, a := range j.people {
		if got := receivedBy(a).audio > before[a].audio; got != (a.inside != nil) {
			j.t.Errorf("%s receives audio: %t", a.name, got)
		}
		if got := receivedBy(a).video > before[a].video; got != (a.inside != nil && j.camera != "") {
			j.t.Errorf("%s receives video: %t", a.name, got)
		}
		var chat, subtitles []string
		var previous *livekit.TranscriptionSegment
		for _, p := range a.clients {
			for _, d := range p.Data() {
				if chunk := d.GetStreamChunk(); markerPattern.MatchString(chunk.GetStreamId()) {
					chat = append(chat, string(chunk.Content))
				} else if v, ok := d.Value.(*livekit.DataPacket_Transcription); ok &&
					v.Transcription.TranscribedParticipantIdentity == j.chair.ownIdentity {
					// After a node's death, a segment can be replayed. Clients replace it by its ID.
					segment := v.Transcription.Segments[0]
					if segment.Id != previous.GetId() {
						subtitles, previous = append(subtitles, segment.Text), segment
					}
				}
			}
		}
		wantLines(j.t, "the chat of "+a.name, chat, a.read...)
		wantLines(j.t, "the subtitles of "+a.name, subtitles, a.heard...)
	}
	if got := j.callerInfo() != nil; got != (j.caller.inside != nil) {
		j.t.Errorf("the caller is in the meeting: %t", got)
	}
	if got := fromCaller() > callerBefore; got != j.onAir(&j.caller) {
		j.t.Errorf("the caller is heard: %t", got)
	}
	j.presentCredentials()
	j.searchInboxes()
}

// presentation is an HTTP request that presents one credential on one route, with the check of its response.
type presentation struct {
	method, target, header string
	check                  func(status int, body []byte)
}

// mutations take no body that could make them fail, so only credentials that must be refused try them.
var mutations = []string{
	"POST ~/end", "POST ~/revoke", "POST ~/test", "POST ~/recording/start", "POST /m/api/meetings",
	"POST ~/groups/plan", "POST ~/groups/close", "POST ~/stream/continue",
}

func (j *jury) presentCredentials() {
	var reads, others []presentation // reads come first, because the others use up the rate limits
	fill := strings.NewReplacer("~", "/m/api/meetings/"+j.chair.id, "{id}", j.chair.id, "{name}", j.file, "{item}",
		"none")
	for _, k := range j.issued {
		for _, route := range append(rights.Routes(), "GET /rtc/validate") {
			route = strings.Replace(route, rights.MeetingPath, "~", 1)
			method, path, _ := strings.Cut(route, " ")
			allowed := j.allows(k, method, path)
			p := presentation{method, strings.Replace(fill.Replace(path), "{key}", j.chair.link, 1), k.header, nil}
			p.check = func(status int, body []byte) {
				k.inbox.add(body)
				if refused(status, body) == allowed {
					j.t.Errorf("%s with %s: %d %.200s; want allowed: %t", route, j.describe(k), status, body, allowed)
				}
			}
			switch {
			case allowed && (route == "GET ~/chat" || route == "GET /rtc/chat"):
				p.check = func(status int, body []byte) { j.checkHistory(k, status, body) }
				reads = append(reads, p)
			case !allowed || !slices.Contains(mutations, route):
				others = append(others, p)
			}
		}
	}
	for key, shared := range j.shares {
		reads = append(reads, presentation{
			"GET", fill.Replace("~/shared/" + key + "/{name}"), "Accept: */*",
			func(status int, _ []byte) {
				if (status == http.StatusOK) != shared {
					j.t.Errorf("a link to the file: %d; want shared: %t", status, shared)
				}
			},
		})
	}
	j.send(append(reads, others...))
}

// refused tells a refusal from the failure of a request that was allowed.
func refused(status int, body []byte) bool {
	return status == http.StatusUnauthorized || status == http.StatusForbidden ||
		bytes.Contains(body, []byte("link is unknown"))
}

func (j *jury) describe(k *credential) string {
	i := slices.IndexFunc(j.people, func(a *attendee) bool { return &a.juror == k.holder })
	return fmt.Sprintf("credential %d (%s of %s)", slices.Index(j.issued, k), k.kind, j.people[i].name)
}

// checkHistory accepts that the credential of another tab does not show the running session's messages yet.
func (j *jury) checkHistory(k *credential, status int, body []byte) {
	k.inbox.add(body)
	var r struct{ Messages []struct{ Text string } }
	check(j.t, json.Unmarshal(body, &r))
	var got []string
	for _, m := range r.Messages {
		got = append(got, m.Text)
	}
	want := j.history(k.holder)
	if k.holder.inside != nil && k != k.holder.inside && len(got) < len(want) {
		want = want[:len(got)]
	}
	if status != http.StatusOK || !slices.Equal(got, want) {
		j.t.Errorf("the chat history for %s: %d %q, want %q", j.describe(k), status, got, want)
	}
}

// send pipelines requests on one connection to lyon. Their body has the link, and the wrong type in every other field.
func (j *jury) send(list []presentation) {
	body := fmt.Sprintf(`{"link":%q,"name":1,"identity":1,"ids":1,"raised":1,"id":1,"title":1,"items":1,"language":1}`,
		j.chair.link)
	var requests bytes.Buffer
	for _, p := range list {
		fmt.Fprintf(&requests, "%s %s HTTP/1.1\r\nHost: lyon\r\n%s\r\nContent-Length: %d\r\n\r\n%s",
			p.method, p.target, p.header, len(body), body)
	}
	conn, err := j.newHost("lyon").DialContext(j.t.Context(), "tcp", j.Nodes["lyon"].Host.IP().String()+":7880")
	check(j.t, err)
	defer conn.Close()
	go func() { _, _ = conn.Write(requests.Bytes()) }() // a failure shows in the responses
	responses := bufio.NewReader(conn)
	for _, p := range list {
		res, err := http.ReadResponse(responses, nil)
		check(j.t, err)
		content, err := io.ReadAll(res.Body)
		check(j.t, err)
		p.check(res.StatusCode, content)
	}
}
