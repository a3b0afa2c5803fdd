package integration

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"maille/node/meet/recordings"
	"maille/proto/livekit"
)

func TestRevisionReachesExportsAndMinutes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startSpeechCluster(t, 8903, enableMeetings, "paris")
		host := c.visit("paris", "Host", c.createMeeting("paris", "").HostLink).enters("host")
		host.act("transcription", object{"on": true, "minutes": true})
		newTalker(host.Client, livekit.Encryption_NONE).say()
		host.act("transcription", object{"on": false})
		id, files := c.nextEvent("minutes_ready").EgressId, "/m/api/meetings/"+host.id+"/files"
		time.Sleep(propagation)
		version := func(suffix string) string {
			var listed struct{ Items []recordings.Item }
			check(t, json.Unmarshal([]byte(host.download(files)), &listed))
			if i := slices.IndexFunc(listed.Items, func(i recordings.Item) bool { return i.ID == id+suffix }); i >= 0 {
				return listed.Items[i].Version
			}
			return ""
		}
		edit := func(code, field string, before int) {
			t.Helper()
			host.expect(code, "POST files/"+id+"-transcript/edit", object{
				"version": version("-transcript"),
				"segments": object{
					"renames": []object{{"from": "Host", "to": "Odile"}},
					field:     []object{{"before": before, "start": 60, "end": 62, "name": "Marc", "text": "Agreed"}},
				},
			})
			time.Sleep(propagation)
		}
		edit("invalid_revision", "insertions", 2)
		edit("invalid", "of a later release", 1)
		if version("_edited-transcript") != "" {
			t.Fatal("a refused revision was stored")
		}
		edit("", "insertions", 1)

		host.act("files/"+id+"-minutes/rewrite", nil)
		c.waitFor(time.Minute, "new minutes", func() bool { return version("_edited-minutes") != "" })
		_, _, chats := c.server.received()
		edited := files + "/" + id + "_edited-transcript"
		for what, text := range map[string]string{
			"WebVTT": host.download(edited + ".vtt"), "Markdown": host.download(edited + ".md"),
			"ODT": odtText(t, host.download(edited+".odt")), "the request for minutes": chats[len(chats)-1],
		} {
			at := func(part string) int { return strings.LastIndex(text, part) }
			if at("Odile") < 0 || at("Marc") < at("Odile") || at("Agreed") < at("Marc") {
				t.Errorf("%s does not have Odile, then Marc: %s", what, text)
			}
		}
	})
}
