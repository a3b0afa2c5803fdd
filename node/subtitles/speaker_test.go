package subtitles

import (
	"testing"
	"time"

	"maille/node/subtitles/asr"
	"maille/proto/livekit"
)

var epoch = time.Unix(1e9, 0)

func TestSpeakerLanguage(t *testing.T) {
	s, now := newSpeaker("ann", 16000), epoch
	expect := func(when, ofRoom, want string) {
		t.Helper()
		if got := s.language(ofRoom, time.Second, now) + "," + s.language(ofRoom, detectionDuration, now); got != want {
			t.Errorf("%s: short and long utterances are in %q, want %q", when, got, want)
		}
	}
	set := func(key, value string) { s.update(&livekit.ParticipantInfo{Attributes: map[string]string{key: value}}) }
	sentence := []asr.Segment{{Text: "Wir haben die drei Angebote geprüft."}}
	set(livekit.PageLanguageAttribute, "fr-CA")
	s.learn(asr.Result{Language: "cy", Segments: sentence}, true, time.Second, now)
	s.learn(asr.Result{Language: "nn"}, true, detectionDuration, now)
	expect("at first", "", "fr,")
	s.learn(asr.Result{Language: "de", Segments: sentence}, true, detectionDuration, now)
	expect("after a sentence", "", "de,de")
	now = now.Add(detectionInterval)
	s.learn(asr.Result{Language: "de", Segments: sentence}, false, detectionDuration, now)
	expect("a minute after the detection", "", "de,")
	set(livekit.SpokenLanguageAttribute, "xx")
	expect("with a choice that the server would refuse", "en", "en,en")
	set(livekit.SpokenLanguageAttribute, "it")
	expect("with a choice", "en", "it,it")
}
