package integration

import (
	"archive/zip"
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"path"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"maille/node/meet/recordings"
	"maille/proto/livekit"
)

// download returns the body at a path of the meeting service, or "" unless it succeeds.
func (v *visitor) download(url string) string {
	r, err := http.NewRequest(http.MethodGet, "http://"+v.c.Nodes[v.node].Host.IP().String()+":7880"+url, nil)
	check(v.c.t, err)
	if v.pass != "" {
		r.Header.Set("Authorization", "Bearer "+v.pass)
	}
	res, err := v.http.Do(r)
	check(v.c.t, err)
	defer res.Body.Close()
	body, err := io.ReadAll(res.Body)
	check(v.c.t, err)
	if res.StatusCode != http.StatusOK {
		return ""
	}
	return string(body)
}

func odtText(t *testing.T, odt string) string {
	t.Helper()
	archive, err := zip.NewReader(strings.NewReader(odt), int64(len(odt)))
	check(t, err)
	file, err := archive.Open("content.xml")
	check(t, err)
	var text bytes.Buffer
	_, err = text.ReadFrom(file)
	check(t, err)
	return text.String()
}

// The files are on the disk of one node, and the host works through the other.
func TestHostCorrectsApprovesAndShares(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startSpeechCluster(t, 77, enableMeetings, "paris", "lyon")
		link := c.createMeeting("paris", "").HostLink
		host, reader := c.visit("paris", "Host", link).enters("host"), c.visit("lyon", "Reader", link)
		host.act("transcription", object{"on": true, "minutes": true, "language": "fr"})
		newTalker(host.Client, livekit.Encryption_NONE).say()
		host.act("transcription", object{"on": false})
		id, base := c.nextEvent("minutes_ready").EgressId, "/m/api/meetings/"+host.id
		time.Sleep(propagation)
		var listed struct {
			Items  []recordings.Item
			Shares []recordings.ShareView
		}
		item := func(suffix string) (found recordings.Item) {
			listed.Items, listed.Shares = nil, nil
			check(t, json.Unmarshal([]byte(host.download(base+"/files")), &listed))
			if i := slices.IndexFunc(listed.Items, func(i recordings.Item) bool { return i.ID == id+suffix }); i >= 0 {
				found = listed.Items[i]
			}
			return found
		}
		contains := func(what, text string, parts ...string) {
			t.Helper()
			for _, part := range parts {
				if !strings.Contains(text, part) {
					t.Errorf("%s lacks %q: %s", what, part, text)
				}
			}
		}

		host.node = "lyon"
		correction := object{
			"version":  item("-transcript").Version,
			"segments": []object{{"index": 0, "name": "Odile <b>", "text": "Le budget est voté."}},
		}
		reader.expect("not_found", "POST files/"+id+"-transcript/edit", correction)
		host.act("files/"+id+"-transcript/edit", correction)
		host.expect("document_changed", "POST files/"+id+"-transcript/edit", correction)
		contains("the original", host.download(base+"/files/"+id+"-transcript.json"), "main 1")
		contains("the export", odtText(t, host.download(item("_edited-transcript").Export+"?zone=Asia/Tokyo")),
			"Transcription", "1er janvier 2000 à 09:0", "Odile &lt;b&gt;", "Le budget est voté.")

		host.act("files/"+id+"-minutes/rewrite", nil)
		c.waitFor(time.Minute, "new minutes", func() bool { return item("_edited-minutes").Version != "" })
		time.Sleep(propagation)
		_, _, chats := c.server.received()
		contains("the second request", chats[len(chats)-1], "Le budget est voté.")

		revise := func(action string, body object) {
			body["version"] = item("_edited-minutes").Version
			host.act("files/"+id+"-minutes/"+action, body)
		}
		revise("edit", object{
			"summary": "Première", "participants": []string{"Lise"},
			"decisions": []object{{"text": "Oui"}},
		})
		revise("approve", object{})
		host.act("shares", object{"items": []string{id + "_approved-minutes"}})
		revise("edit", object{"summary": "Seconde"})
		shared := base + "/shared/" + path.Base(listed.Shares[0].Path) + "/" + id
		contains("the link", odtText(t, reader.download(shared+"_approved-minutes.odt")),
			"Compte rendu", "Lise", "Première", "Oui", "approuvé")
		for _, private := range []string{"-minutes.json", "-minutes.odt", "_edited-minutes.odt", "-transcript.json"} {
			if reader.download(shared+private) != "" {
				t.Errorf("the link shows %s", private)
			}
		}
		revise("approve", object{})
		contains("the link", reader.download(shared+"_approved-minutes.md"), "Seconde")

		host.expect("", "DELETE files/"+id+"-minutes", nil)
		time.Sleep(propagation)
		if item("_edited-minutes").ID != "" || reader.download(shared+"_approved-minutes.json") != "" {
			t.Error("an edition has outlasted its original")
		}
	})
}
