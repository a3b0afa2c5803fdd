package robustness

import (
	"fmt"
	"strings"
	"time"

	"maille/bench/robustness/history"
	"maille/bench/robustness/schedule"
)

// The chat history only has the messages of the built-in page, whereas the other users run livekit-client. For each
// message, a typist therefore enters as a host, writes it and leaves.

const (
	typistPrefix                  = "typist"
	typistTimeout, typistInterval = 5 * time.Second, 10 * time.Millisecond
)

func isTypist(user string) bool { return strings.HasPrefix(user, typistPrefix) }

// writeChat records a successful call if the message gets its receipt.
func (r *run) writeChat(s schedule.Step) {
	who, random := fmt.Sprint(typistPrefix, s.At.Milliseconds()), r.random(s)
	e := history.Event{Kind: history.Call, Name: history.KeepMessage, ID: who, Since: r.now(), Room: r.room}
	admission := r.knock(r.balance(random, "").Name(), who)
	if admission.Token == "" {
		return
	}
	r.open(who, schedule.Regions[random.IntN(len(schedule.Regions))], admission.Identity, admission.Token)
	page, written := r.page(who), false
	defer page.Leave()
	for start := time.Now(); time.Since(start) < typistTimeout; time.Sleep(typistInterval) {
		if !written {
			e.Since, written = r.now(), page.WriteChat(e.ID)
		}
		e.Node = page.AcknowledgedBy()
		if e.Node != "" {
			r.record(e)
			return
		}
	}
}
