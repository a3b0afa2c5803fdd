package integration

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/bench/load/client"
	"maille/proto/livekit"
)

// All that TestClosedMeeting says and writes is a unique marker, and so is each name and identity. This file searches
// everything that a person has received for those that the model forbids, whichever output has carried them.

var markerPattern = regexp.MustCompile(`marker\d+x`)

// inbox collects a person's signalling messages, data packets and HTTP responses.
type inbox struct {
	mu   sync.Mutex // guards text
	text []byte
}

func (in *inbox) add(b []byte) {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.text = append(in.text, b...)
}

func (in *inbox) take() string {
	in.mu.Lock()
	defer in.mu.Unlock()
	defer func() { in.text = nil }()
	return string(in.text)
}

func (in *inbox) watching(o client.Options) client.Options {
	add := func(m proto.Message) {
		b, _ := proto.Marshal(m) // it was just decoded
		in.add(b)
	}
	o.OnSignal, o.OnData = func(m *livekit.SignalResponse) { add(m) }, func(p *livekit.DataPacket) { add(p) }
	return o
}

func (j *jury) newMarker() string {
	j.markers++
	return fmt.Sprintf("marker%dx", j.markers)
}

// searchInboxes checks what has arrived since its last call, and allows what the model allowed then or allows now.
func (j *jury) searchInboxes() {
	for _, a := range j.people {
		if a.inside != nil {
			a.wasListed = j.onStage(&a.juror)
		}
	}
	for _, a := range j.people {
		text := a.inbox.take()
		for _, marker := range markerPattern.FindAllString(text, -1) {
			if !slices.Contains(slices.Concat(a.heard, a.read, a.readInGroup, j.history(&a.juror)), marker) {
				j.t.Errorf("%s has received %s", a.name, marker)
			}
		}
		for _, secret := range j.anonymousTo(a) {
			if at := strings.Index(text, secret); at >= 0 && slices.Contains(a.anonymous, secret) {
				j.t.Errorf("%s has learned of %q in the audience: %.200q", a.name, secret, text[max(at-60, 0):])
			}
		}
		a.anonymous = j.anonymousTo(a)
	}
}

// anonymousTo returns the names and identities that a person must not receive now.
func (j *jury) anonymousTo(a *attendee) (secrets []string) {
	if !j.inAudience(&a.juror) {
		return nil
	}
	for _, other := range j.people {
		// A client that resumes is reminded of departures from the stage.
		if other != a && j.inAudience(&other.juror) && !other.wrote && !other.wasListed {
			secrets = append(secrets, other.name, other.ownIdentity)
		}
	}
	if !j.caller.floor {
		secrets = append(secrets, j.callerID)
	}
	return slices.DeleteFunc(secrets, func(s string) bool { return s == "" })
}

// speak has the owner say a marker, which the speech server takes the given time to transcribe.
func (j *jury) speak(delay time.Duration) {
	marker := j.newMarker()
	for _, a := range j.people {
		if a.receives() {
			a.heard = append(a.heard, marker)
		}
	}
	j.spoken = append(j.spoken, marker)
	j.speech.behave(delay, false)
	j.speech.hear(func(time.Duration) string { return marker })
	j.microphone.say()
}

// write sends a marker to the chat. Only that of the built-in page is kept.
func (j *jury) write(from *visitor, kept bool) {
	marker := j.newMarker()
	from.chat(marker, marker)
	if kept {
		j.said = append(j.said, marker)
	}
	for _, a := range j.people {
		if a.receives() && a.visitor != from {
			a.read = append(a.read, marker)
		}
		if kept {
			a.witness(marker, len(j.said))
		}
	}
}

func (j *jury) sendSomething(a *attendee) string {
	if a.inside == nil {
		return ""
	}
	a.OpenData()
	switch j.random.IntN(5) {
	case 0:
		a.wrote = true
		j.write(a.visitor, a.usesPage)
		return a.name + " writes"
	case 1:
		a.chat("private", j.newMarker(), j.chair.ownIdentity)
		return a.name + " writes to the owner"
	case 2:
		ack := &livekit.DataPacket{Value: &livekit.DataPacket_RpcAck{RpcAck: &livekit.RpcAck{RequestId: "1"}}}
		check(j.t, a.SendPacket(true, ack))
		return a.name + "'s SDK answers an RPC"
	case 3:
		a.SendData(true, []byte(`{"type":"reactionReceived","data":{"emoji":"thumbs-up"}}`))
		return a.name + " reacts"
	}
	return ""
}

// emptyRoom disconnects everyone until the room has closed. The owner then returns.
func (j *jury) emptyRoom() string {
	if j.pin != "" {
		return ""
	}
	j.searchCapture()
	j.closeRoom()
	j.startOutputs()
	return "the room closes"
}

func (j *jury) closeRoom() {
	for _, a := range j.people {
		if a.inside != nil {
			j.noteToken(a)
			_ = a.Close()
		}
		a.outlastRoom()
	}
	_ = j.chair.Drop()
	j.awaitEmptyCluster()
	j.said, j.consented = nil, nil
	j.seatChair()
}
