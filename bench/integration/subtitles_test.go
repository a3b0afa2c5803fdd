package integration

import (
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"maille/node/auth"
	"maille/node/config"
	"maille/node/sip/prompts"
	"maille/proto/livekit"
	transcribepb "maille/proto/transcribe"
)

// La Suite Meet's button starts subtitles. Each sentence goes to its own region's server once, reaches everyone who may
// listen, and is not stored.
func TestSubtitlesAcrossRegions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startSpeechCluster(t, 1, func(cfg *config.Config) {
			cfg.Transcribe.Regions = map[string]string{"lyon": speechURL("lyon")}
		}, "paris", "lyon", "brest")
		c.startSpeechServer("lyon", "lyon")
		ann, bob := c.talker("paris", "ann"), c.talker("lyon", "bob")
		claims := defaultClaims("waiting", "standup")
		claims.Video.CanSubscribe = new(false)
		waiting := c.JoinAs("lyon", claims)
		c.worker("brest", "multi-user-transcriber", false)
		external := c.worker("brest", "translator", false)
		ann.say()

		dispatch := c.transcribe("brest", "")
		if again := c.transcribe("lyon", ""); again != dispatch {
			t.Error("a second click created another dispatch")
		}
		api, list := c.adminOf("paris", "standup"), new(livekit.ListAgentDispatchResponse)
		api.do("AgentDispatchService/ListDispatch", &livekit.ListAgentDispatchRequest{Room: "standup"}, list)
		if d := list.AgentDispatches; len(d) != 1 || len(d[0].State.Jobs) != 0 {
			t.Errorf("want one dispatch that is not offered to a worker, got %v", d)
		}
		api.do("AgentDispatchService/CreateDispatch", &livekit.CreateAgentDispatchRequest{Room: "standup", AgentName: "translator"}, new(livekit.AgentDispatch))
		external.accept("translator")

		everyone := []*Client{ann.Client, bob.Client, c.Join("paris", "standup", "late"), c.Join("brest", "standup", "far")}
		for _, p := range append(everyone, waiting) {
			p.awaitNotice("running")
		}
		go ann.say()
		time.Sleep(time.Second / 2)
		bob.say()
		c.stopTranscribing("lyon", dispatch)
		ann.awaitNotice("stopped")
		ann.say()

		for _, p := range everyone {
			wantLines(t, "subtitles", p.subtitles(), "ann: main 1", "bob: lyon 1")
		}
		wantLines(t, "subtitles without canSubscribe", waiting.subtitles())
		for node := range c.Nodes {
			if c.stores(node, "main 1") {
				t.Errorf("%s has stored a subtitle", node)
			}
		}
		if n := c.Metrics("lyon")[`maille_transcribe_utterances_total{result="transcribed"}`]; n != 1 {
			t.Errorf("lyon counted %v utterances", n)
		}
	})
}

func TestSubtitlesSkipPrivateAudio(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startSpeechCluster(t, 2, nil, "paris")
		ann, hidden := c.talker("paris", "ann"), defaultClaims("hidden", "standup")
		hidden.Video.Hidden = true
		c.transcribe("paris", "")
		newTalker(c.Join("paris", "standup", "encrypted"), livekit.Encryption_GCM).say()
		newTalker(c.JoinAs("paris", hidden), livekit.Encryption_NONE).say()

		restrict := func(on bool, to ...*livekit.TrackPermission) {
			ann.Send(&livekit.SignalRequest{Message: &livekit.SignalRequest_SubscriptionPermission{
				SubscriptionPermission: &livekit.SubscriptionPermission{AllParticipants: !on, TrackPermissions: to},
			}})
		}
		for i, private := range []func(on bool){
			func(on bool) { ann.Mute(ann.microphone.Info.Sid, on) },
			func(on bool) {
				restrict(on, &livekit.TrackPermission{ParticipantIdentity: "encrypted", AllTracks: true})
			},
			func(on bool) { // while the participant's updates are rate limited
				for _, letter := range "abcdef" {
					restrict(false, &livekit.TrackPermission{ParticipantIdentity: strings.Repeat(string(letter), 50_000)})
				}
				ann.Mute(ann.microphone.Info.Sid, on)
			},
		} {
			ann.talk(time.Second)
			private(true)
			ann.say() // the client keeps sending
			ann.say()
			private(false)
			ann.breathe()
			const leadIn, signalling = 300 * time.Millisecond, 60 * time.Millisecond
			if heard, _, _ := c.server.received(); len(heard) != i+1 || heard[i] > leadIn+time.Second+signalling {
				t.Fatalf("case %d: the server heard %v, want only the second before each change", i, heard)
			}
		}
	})
}

func TestStreamedSubtitlesAppearDuringSpeech(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startSpeechCluster(t, 10, func(cfg *config.Config) { cfg.Transcribe.URL = "ws://speech-main" }, "paris")
		ann := c.talker("paris", "ann")
		dispatch := c.transcribe("paris", `{"transcript":true}`)
		ann.talk(time.Second)
		wantLines(t, "while speaking", ann.subtitles(), "ann: Hello.")
		c.stopTranscribing("paris", dispatch)
		wantLines(t, "transcript", spokenLines(c.nextTranscript()), "ann: Hello. Bye")
		wantLines(t, "afterwards", ann.subtitles(), "ann: Hello.", "ann: Bye")
	})
}

func TestTranscriptKeepsWhatTheSubtitlesShowed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startSpeechCluster(t, 10, nil, "paris")
		const first, second = "The budget is approved.", "Who is next?"
		c.server.hear(func(audio time.Duration) string {
			if audio > 4500*time.Millisecond { // the model omits a sentence once it hears more
				return second
			}
			return first + " Who"
		})
		ann := c.talker("paris", "ann")
		dispatch := c.transcribe("paris", `{"transcript":true}`)
		ann.talk(6 * time.Second)
		c.stopTranscribing("paris", dispatch)
		wantLines(t, "transcript", spokenLines(c.nextTranscript()), "ann: "+first+" "+second)
	})
}

func TestSubtitleButtonNeedsRoomAdmin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startSpeechCluster(t, 3, nil, "paris")
		ann := c.Join("paris", "standup", "ann")
		for want, grants := range map[int]*auth.Grants{
			http.StatusForbidden: {Room: "standup"},
			http.StatusConflict:  {Room: "closed", RoomAdmin: true},
			http.StatusNoContent: {Room: "standup", RoomAdmin: true},
		} {
			b := c.backend("paris", grants)
			r, err := http.NewRequest(http.MethodPost, "http://node-paris:7880/subtitles", nil)
			check(t, err)
			r.Header.Set("Authorization", "Bearer "+b.token)
			res, err := b.http.Do(r)
			check(t, err)
			if check(t, res.Body.Close()); res.StatusCode != want {
				t.Errorf("%+v: status %d, want %d", grants, res.StatusCode, want)
			}
		}
		ann.awaitNotice("running")
	})
}

func TestSubtitlesOfPhoneCaller(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startSpeechCluster(t, 4, enableInboundSIP, "paris")
		c.backend("paris", &auth.Grants{SIPAdmin: true}).createDispatchRule("standup", "42")
		ann, phone := c.Join("paris", "standup", "ann"), c.telephone("paris", "+33601")
		defer phone.close()
		phone.press("42#")
		time.Sleep(5 * time.Second) // the length of the welcome
		c.transcribe("paris", "")
		c.waitFor(time.Second, "the spoken notice", phone.loud.Load)

		clips, _, err := prompts.Load("en", "")
		check(t, err)
		phone.clip.Store(new(clips[prompts.Unmuted]))
		time.Sleep(3 * time.Second)
		wantLines(t, "subtitles", ann.subtitles(), "sip_+33601: main 1")
	})
}

func TestPhoneCallerIsToldOfRecording(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := StartWith(t, 5902, 10*time.Millisecond, enableInboundSIP, "paris")
		c.backend("paris", &auth.Grants{SIPAdmin: true}).createDispatchRule("standup", "42")
		c.Join("paris", "standup", "ann")
		phone := c.telephone("paris", "+33601")
		defer phone.close()
		phone.press("42#")
		time.Sleep(6 * time.Second) // the length of the welcome
		if phone.loud.Load() {
			t.Fatal("the caller hears something before the recording")
		}
		c.recorder("paris").record(&livekit.EncodedFileOutput{Filepath: "ann.webm"})
		c.waitFor(time.Second, "the spoken notice", phone.loud.Load)
	})
}

// The transcript counts from the start of the recording. It survives failed minutes, which a backend then retries.
func TestTranscriptWithRecordingAndMinutes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startSpeechCluster(t, 5, nil, "paris", "lyon")
		ann := c.talker("paris", "ann")
		c.transcribe("lyon", `{"language":"fr","minutes":true}`)
		if !c.Join("paris", "standup", "bob").Join().Room.ActiveRecording {
			t.Error("the room is not shown as being recorded")
		}
		ann.say()
		recorder := c.recorder("lyon")
		recording := recorder.record(&livekit.EncodedFileOutput{Filepath: "ann.webm"})
		for range 4 {
			ann.breathe()
		}
		spoken := time.Now()
		ann.say()
		c.server.behave(0, true)
		c.backend("lyon", &auth.Grants{RoomCreate: true}).do("RoomService/DeleteRoom", &livekit.DeleteRoomRequest{Room: "standup"}, new(livekit.DeleteRoomResponse))

		doc := c.nextTranscript()
		wantLines(t, "transcript", spokenLines(doc), "ann: main 1", "ann: main 2")
		c.nextEvent("minutes_failed")
		const failed = `maille_transcribe_events_total{event="minutes_failed"}`
		if n := c.Metrics("paris")[failed] + c.Metrics("lyon")[failed]; n != 1 {
			t.Errorf("%v failed minutes were counted", n)
		}
		offset := spoken.Sub(time.Unix(0, recorder.recording(recording).FileResults[0].StartedAt)).Seconds()
		if early := offset - float64(doc.Segments[1].Start); doc.Recording != recording || early < 0 || early > 0.35 {
			t.Errorf("the second sentence is %.2f s into %s, but the transcript is %+v", offset, recording, doc)
		}
		wantLines(t, "problems", slices.DeleteFunc(c.problemKinds("paris"), func(kind string) bool { return kind == "" }), "minutes_failed")

		c.server.behave(0, false)
		retry := func(room string) string {
			request := &transcribepb.RetryMinutesRequest{Room: room, TranscriptId: doc.ID}
			return c.adminOf("lyon", room).call("Transcript/RetryMinutes", request, new(transcribepb.RetryMinutesResponse))
		}
		wantLines(t, "retries", []string{retry("other"), retry("standup")}, "not_found", "")
		written := string(c.file(c.nextEvent("minutes_ready"), ".md"))
		_, language, chats := c.server.received()
		if !strings.Contains(written, "The budget was discussed") || language != "fr" || len(chats) != 1 || !strings.Contains(chats[0], "main 2") {
			t.Errorf("minutes %q from %q, in language %q", written, chats, language)
		}
	})
}

// Only one node is in the room's regions, so the transcript must do without a second copy.
func TestTranscriptStaysInItsRegions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startSpeechCluster(t, 6, func(cfg *config.Config) {
			cfg.RoomRegions = config.RoomRegions{"standup": {"paris", "lyon"}, "cabinet": {"paris"}}
			servers := map[string]string{"brest": speechURL("main"), "lyon": speechURL("lyon")}
			cfg.Transcribe.Regions, cfg.Transcribe.Minutes.Regions = servers, servers
		}, "paris", "brest")
		c.startSpeechServer("lyon", "lyon")
		refusal := c.adminOf("paris", "cabinet").call("AgentDispatchService/CreateDispatch", subtitleDispatch("cabinet", ""), new(livekit.AgentDispatch))
		if refusal != "failed_precondition" {
			t.Errorf("a room without a server in its regions: %q", refusal)
		}
		ann := c.talker("paris", "ann")
		dispatch := c.transcribe("brest", `{"minutes":true}`)
		ann.say()
		for name, m := range c.Nodes {
			if got := c.stores(name, "lyon 1"); got != (m.Region != "brest") {
				t.Errorf("%s holds the text: %v", name, got)
			}
		}
		c.stopTranscribing("brest", dispatch)
		c.nextEvent("minutes_ready")
		if heard, _, chats := c.server.received(); len(heard)+len(chats) > 0 || c.stores("brest", "lyon 1") {
			t.Errorf("audio or text has left the regions: %v, %q", heard, chats)
		}
	})
}

// The speech server is absent, then slow, then fails. A listener on another node is told, and the transcript catches up.
func TestSpeechServerOutages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startSpeechCluster(t, 7, func(cfg *config.Config) { cfg.Transcribe.URL = speechURL("new") }, "paris", "lyon")
		ann, bob := c.talker("paris", "ann"), c.Join("lyon", "standup", "bob")
		dispatch := c.transcribe("paris", `{"transcript":true}`)
		impaired := func(state string) {
			t.Helper()
			before := bob.Packets(ann.microphone.Info.Sid)
			ann.say()
			if n := bob.Packets(ann.microphone.Info.Sid) - before; n < 50 {
				t.Errorf("%s: the listener received %d of 50 packets", state, n)
			}
			if bob.awaitNotice(state); !slices.Contains(c.problemKinds("lyon"), "subtitles_"+state) {
				t.Errorf("%s: the status lists %v", state, c.Status("lyon").Problems)
			}
			if n := c.Metrics("paris")[`maille_transcribe_impaired_rooms{state="`+state+`"}`]; n != 1 {
				t.Errorf("%s: paris counts %v such rooms", state, n)
			}
		}
		impaired("down")
		time.Sleep(10 * time.Second)
		server := c.startSpeechServer("new", "paris")
		bob.awaitNotice("running")

		server.behave(6*time.Second, false)
		impaired("slow")
		server.behave(0, true)
		impaired("down")
		wantLines(t, "subtitles", bob.subtitles(), "ann: […] new 2")

		c.stopTranscribing("lyon", dispatch)
		c.Part()
		wantLines(t, "transcript", spokenLines(c.nextTranscript()), "ann: new 1", "ann: new 2", "ann: gap")
	})
}

// A host's change of language continues the transcript, and ending the transcript leaves the subtitles on.
func TestSubtitleControlsOfHost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startSpeechCluster(t, 11, enableMeetings, "paris")
		host := c.visit("paris", "Host", c.createMeeting("paris", "").HostLink).enters("host")
		microphone := newTalker(host.Client, livekit.Encryption_NONE)
		for _, options := range []object{
			{"on": true, "transcript": true},
			{"on": true, "transcript": true, "language": "fr"},
			{"on": true},
			{"on": false},
		} {
			host.act("transcription", options)
			microphone.breathe()
			microphone.say()
		}
		doc := c.nextTranscript()
		wantLines(t, "transcript", spokenLines(doc), "Host: main 1", "Host: main 2")
		if got := host.subtitles(); len(got) != 3 || doc.Language != "fr" {
			t.Errorf("subtitles %q, and a transcript in %q", got, doc.Language)
		}
	})
}

func TestDeletingAMeetingDiscardsItsPendingMinutes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startSpeechCluster(t, 12, enableMeetings, "paris")
		host := c.visit("paris", "Host", c.createMeeting("paris", "").HostLink).enters("host")
		host.act("transcription", object{"on": true, "minutes": true})
		newTalker(host.Client, livekit.Encryption_NONE).say()
		c.server.behave(10*time.Second, false)
		host.act("transcription", object{"on": false})
		c.nextTranscript()
		time.Sleep(3 * time.Second)
		host.expect("", "DELETE", nil)
		time.Sleep(10 * time.Second)
		_, _, chats := c.server.received()
		if stored := c.stores("paris", "The budget was discussed"); len(chats) != 1 || stored || slices.Contains(c.problemKinds("paris"), "minutes_failed") {
			t.Errorf("%d chats, minutes stored: %t, problems %q", len(chats), stored, c.problemKinds("paris"))
		}
	})
}
