package integration

import (
	"encoding/json"
	"reflect"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"maille/node/document"
	"maille/proto/livekit"
)

func TestMinutesListEveryVoteOfTheirTranscript(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startSpeechCluster(t, 9515, enableMeetings, "paris")
		host := c.visit("paris", "Host", c.createMeeting("paris", "").HostLink).enters("host")
		open := func(id, kind string) {
			host.openVote(id, kind, id)
			host.casts("", id, 0, "")
		}
		finish := func(id string) {
			host.act("polls/"+id+"/close", nil)
			time.Sleep(time.Second)
		}
		open("before", "roll_call")
		finish("before")
		open("early", "roll_call")
		time.Sleep(time.Second)
		host.act("transcription", object{"on": true, "minutes": true, "language": "en"})
		newTalker(host.Client, livekit.Encryption_NONE).say()
		finish("early")
		time.Sleep(70 * time.Second)
		open("silent", "roll_call")
		finish("silent")
		open("unfinished", "secret")
		host.act("transcription", object{"on": false})

		files := c.nextEvent("minutes_ready")
		var written struct{ Votes []document.Vote }
		check(t, json.Unmarshal(c.file(files, ".json"), &written))
		adopted := func(question string) document.Vote {
			return document.Vote{
				Kind: document.RollCall, Question: question, Counts: []uint32{1, 0, 0}, Electorate: 1,
				Outcome: document.Adopted,
			}
		}
		want := []document.Vote{
			adopted("early"), adopted("silent"),
			{Kind: document.SecretVote, Question: "unfinished", Electorate: 1, Open: true},
		}
		if !reflect.DeepEqual(written.Votes, want) {
			t.Errorf("the minutes list %+v, want %+v", written.Votes, want)
		}
		_, last, _ := strings.Cut(string(c.file(files, ".md")), "unfinished")
		if !strings.Contains(last, "Not yet counted") || strings.Contains(last, "Ballots cast") {
			t.Errorf("the open vote reads:\n%s", last)
		}
	})
}
