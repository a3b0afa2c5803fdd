// Package voiceprint tells apart the speakers who share a microphone (speaker diarization), by clustering the voice
// prints of the speech engine.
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

// maxPauseMs is the longest time between two utterances during which a speaker keeps the turn.
const maxPauseMs = 1500

// Label returns the utterances with voices instead of voice prints, and with one turn for consecutive ones of the
// same voice. It does not modify its argument, and its result does not depend on the order.
func Label(utterances []*transcribepb.Utterance) (out []*transcribepb.Utterance) {
	byIdentity := make(map[string][]*transcribepb.Utterance)
	for _, u := range utterances {
		if !lacksPrints(u) {
			u = proto.CloneOf(u)
		}
		if len(u.Turns) > 0 || u.State != transcribepb.Utterance_TRANSCRIBED { // a noise does not end a turn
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

func lacksPrints(u *transcribepb.Utterance) bool {
	return !slices.ContainsFunc(u.Turns, func(t *transcribepb.Turn) bool { return t.Print != nil })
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
		turns[i].Voice = utterances[samples[0].utterance].Id + "/" + strconv.Itoa(voice+1)
	}
	var last *transcribepb.Turn
	for _, u := range utterances {
		if lacksPrints(u) {
			last = nil
			continue
		}
		u.Turns = joined(u.Turns)
		next := u.Turns[0]
		if next.Voice != "" && next.Voice == last.GetVoice() && next.StartMs-last.EndMs <= maxPauseMs {
			last.EndMs = max(last.EndMs, next.StartMs)
		}
		last = u.Turns[len(u.Turns)-1]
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
