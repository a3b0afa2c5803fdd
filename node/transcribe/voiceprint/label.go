// Package voiceprint tells apart the people who share a microphone, by the voice prints of the speech engine.
//
// It runs once, when a transcript is written. It thus compares the whole meeting, whichever nodes have heard it. It
// does no I/O.
package voiceprint

import (
	"cmp"
	"slices"
	"strconv"

	"google.golang.org/protobuf/proto"

	transcribepb "maille/proto/transcribe"
)

// Label returns the utterances with voices instead of voice prints, and with one turn for consecutive ones of the same
// voice. It does not modify its argument, and its result does not depend on the order.
func Label(utterances []*transcribepb.Utterance) (out []*transcribepb.Utterance) {
	byIdentity := make(map[string][]*transcribepb.Utterance)
	for _, u := range utterances {
		if slices.ContainsFunc(u.Turns, func(t *transcribepb.Turn) bool { return t.Print != nil }) {
			u = proto.CloneOf(u)
			byIdentity[u.Identity] = append(byIdentity[u.Identity], u)
		}
		out = append(out, u)
	}
	for _, own := range byIdentity {
		slices.SortFunc(own, func(a, b *transcribepb.Utterance) int {
			return cmp.Or(cmp.Compare(a.StartMs, b.StartMs), cmp.Compare(a.Id, b.Id))
		})
		labelMicrophone(own)
	}
	return out
}

func labelMicrophone(utterances []*transcribepb.Utterance) {
	var samples []sample
	var turns []*transcribepb.Turn
	for i, u := range utterances {
		for _, t := range u.Turns {
			if s, ok := newSample(t.Print, i); ok {
				samples, turns = append(samples, s), append(turns, t)
			}
		}
	}
	for i, voice := range cluster(samples) {
		turns[i].Voice = utterances[0].Id + "/" + strconv.Itoa(voice+1)
	}
	for _, u := range utterances {
		u.Turns = joined(u.Turns)
	}
}

// joined removes the voice prints. A turn that was too short for one continues its neighbour.
func joined(turns []*transcribepb.Turn) (out []*transcribepb.Turn) {
	for _, t := range turns {
		t.Print = nil
		if len(out) > 0 {
			last := out[len(out)-1]
			if !last.Missing && !t.Missing && (last.Voice == t.Voice || last.Voice == "" || t.Voice == "") {
				last.EndMs, last.Text, last.Voice = t.EndMs, last.Text+" "+t.Text, cmp.Or(last.Voice, t.Voice)
				continue
			}
		}
		out = append(out, t)
	}
	return out
}
