package integration

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"maille/node/sip/dsp"
	"maille/node/sip/prompts"
	"maille/proto/livekit"
)

// The server hears three words a second. Each reaches the room once, during the sentence unless the server is slow.
func TestSubtitlesKeepUpWithFluentSpeech(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startSpeechCluster(t, 13, nil, "paris")
		c.server.hear(func(audio time.Duration) (text string) {
			for i := range int(3 * audio.Seconds()) {
				text += fmt.Sprint(" word", i)
			}
			return text
		})
		ann := c.talker("paris", "ann")
		dispatch := c.transcribe("paris", `{"transcript":true}`)
		shown := func() []string {
			return strings.Fields(strings.ReplaceAll(strings.Join(ann.subtitles(), " "), "ann:", ""))
		}
		for second := 1; second <= 6; second++ {
			if ann.talk(time.Second); second > 3 && len(shown()) < 3*(second-2) {
				t.Errorf("after %d s, only %q", second, shown())
			}
		}
		ann.say()
		words := shown()

		c.server.behave(3*time.Second, false)
		before, _, _ := c.server.received()
		ann.talk(7 * time.Second)
		c.stopTranscribing("paris", dispatch)
		wantLines(t, "subtitles", words, strings.Fields(c.nextTranscript().Segments[0].Text)...)
		if after, _, _ := c.server.received(); len(after) != len(before)+2 {
			t.Errorf("the slow server got %v, want one preview and the utterance", after[len(before):])
		}
	})
}

func (k *talker) play(clip dsp.Clip, gain float32) {
	encoder, err := dsp.NewEncoder(dsp.Opus)
	check(k.c.t, err)
	var meter dsp.Detector
	for i, frame := 0, new(dsp.Frame); clip.Frame(i, frame); i++ {
		for j := range frame {
			frame[j] *= gain
		}
		level, _ := meter.Measure(frame)
		payload, err := encoder.Encode(nil, frame)
		check(k.c.t, err)
		k.sendAudio([][]byte{payload}, level)
	}
	k.breathe()
}

func TestNeighboursMicrophoneIsNotQuoted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		clips, _, err := prompts.Load("en", "")
		check(t, err)
		c := startSpeechCluster(t, 14, nil, "paris")
		c.server.hear(func(time.Duration) string { return "Against" })
		ann, bob := c.talker("paris", "ann"), c.talker("paris", "bob")
		dispatch := c.transcribe("paris", `{"transcript":true}`)
		go bob.play(clips[prompts.Unmuted], 0.2)
		time.Sleep(110 * time.Millisecond) // the speaker's line is the slower one
		ann.play(clips[prompts.Unmuted], 1)
		c.stopTranscribing("paris", dispatch)
		wantLines(t, "transcript and subtitles", slices.Concat(spokenLines(c.nextTranscript()), bob.subtitles()), "ann: Against", "ann: Against")
	})
}

// The meeting service's tokens cannot update their own attributes.
func TestParticipantChoosesLanguage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startSpeechCluster(t, 15, enableMeetings, "paris")
		host := c.visit("paris", "Host", c.createMeeting("paris", "").HostLink).enters("host")
		host.act("transcription", object{"on": true, "language": "fr"})
		microphone := newTalker(host.Client, livekit.Encryption_NONE)
		for _, attributes := range []map[string]string{
			{livekit.SpokenLanguageAttribute: "de"}, {livekit.SpokenLanguageAttribute: "it", "other": "x"},
		} {
			microphone.Send(&livekit.SignalRequest{Message: &livekit.SignalRequest_UpdateMetadata{
				UpdateMetadata: &livekit.UpdateParticipantMetadata{Name: "Host", Attributes: attributes},
			}})
			microphone.say()
			if _, language, _ := c.server.received(); language != "de" {
				t.Errorf("after %v, the language is %q", attributes, language)
			}
		}
	})
}
