package meet

import (
	"context"
	"encoding/json"
	"fmt"
	"mime"
	"net/http"
	"net/http/httptest"
	"os"
	"path"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/node/egress/statemachine"
	"maille/node/egress/storage"
	"maille/node/files"
	"maille/node/meet/directory"
	"maille/node/meet/recordings"
	"maille/node/meet/webapi"
	filespb "maille/proto/files"
	"maille/proto/livekit"
)

// fakeEgress is the Egress API for one room.
type fakeEgress struct{ livekit.ListEgressResponse }

func (e *fakeEgress) call(_ context.Context, _ string, request proto.Message) (proto.Message, error) {
	switch q := request.(type) {
	case *livekit.RoomCompositeEgressRequest:
		e.Items = append(e.Items, &livekit.EgressInfo{
			EgressId: fmt.Sprint("EG_", len(e.Items)), RoomName: q.RoomName, Request: &livekit.EgressInfo_RoomComposite{RoomComposite: q},
		})
	case *livekit.StopEgressRequest:
		for _, info := range e.Items {
			if info.EgressId == q.EgressId {
				info.Status, info.Details = livekit.EgressStatus_EGRESS_ENDING, statemachine.ReasonStopped.Details()
			}
		}
	}
	return &e.ListEgressResponse, nil
}

// hostMeeting creates a meeting of the user "host", which anyone with the link can enter.
func (f *fixture) hostMeeting() (reply, *fakeEgress) {
	egress := new(fakeEgress)
	f.files.Recordings = recordings.New(egress.call, f.opts.Files, f.deps.Faults)
	f.opts.Recordings = func(*livekit.ListEgressRequest) *livekit.ListEgressResponse { return &egress.ListEgressResponse }
	f.files.Egress = f.opts.Recordings
	return f.expect("", "user=host", "POST", `{"access":"link"}`), egress
}

func (f *fixture) fetch(url, ranges string) *httptest.ResponseRecorder {
	r, w := httptest.NewRequest("GET", url, nil), httptest.NewRecorder()
	r.Header = http.Header{"Cookie": {"user=host"}, "Range": {ranges}}
	f.deps.HTTP.ServeHTTP(w, r)
	return w
}

// listed checks the states of a meeting's items, and returns them.
func (f *fixture) listed(m reply, want string) []recordings.Item {
	f.t.Helper()
	var list struct{ Items []recordings.Item }
	err := json.Unmarshal(f.fetch(webapi.MeetingsPath+"/"+m.ID+"/files", "").Body.Bytes(), &list)
	var states []string
	for _, item := range list.Items {
		states = append(states, item.State)
	}
	if err != nil || strings.Join(states, " ") != want {
		f.t.Fatalf("listed %+v (%v), want %q", list.Items, err, want)
	}
	return list.Items
}

func (f *fixture) storeFile(m reply, kind filespb.Kind, extension string) recordings.Item {
	f.t.Helper()
	if _, _, err := f.opts.Files.Write(f.t.Context(), files.Draft{Room: directory.RoomName(m.ID), Group: "a", Kind: kind, Extension: extension}, []byte("<html>0123")); err != nil {
		f.t.Fatal(err)
	}
	return f.listed(m, "ready")[0]
}

func TestFilesAreForTheHostOnly(t *testing.T) {
	run(t, withProvider, func(t *testing.T, f *fixture) {
		m, _ := f.hostMeeting()
		item := f.storeFile(m, filespb.Kind_RECORDING, "mp4")
		name, other := path.Base(item.Formats[0].URL), f.expect("", "user=other", "POST", "")
		guest := "Bearer " + f.expect("", "", "POST /"+m.ID+"/join", joinBody(m)).Pass
		otherHost := "Bearer " + f.expect("", "user=other", "POST /"+other.ID+"/join", "").Pass
		for _, route := range []string{
			"GET /%s/files", "GET /%s/files/" + name, "DELETE /%s/files/" + item.ID, "POST /%s/files/a-minutes/retry",
			"POST /%s/files/a-minutes/edit", "POST /%s/files/a-minutes/approve", "POST /%s/files/a-minutes/rewrite",
			"POST /%s/recording/start", "POST /%s/recording/stop",
		} {
			for credential, code := range map[string]string{"": "not_found", "user=other": "not_found", otherHost: "not_found", guest: "forbidden"} {
				f.expect(code, credential, fmt.Sprintf(route, m.ID), "")
			}
		}
		for _, target := range []string{name, item.ID, "..%2F" + directory.RoomName(m.ID) + "%2F" + name} {
			f.expect("not_found", otherHost, "GET /"+other.ID+"/files/"+target, "")
			f.expect("not_found", otherHost, "DELETE /"+other.ID+"/files/"+target, "")
		}
		f.listed(m, "ready")
		f.expect("", "user=host", "DELETE /"+m.ID+"/files/"+item.ID, "")
		f.expect("not_found", "user=host", "GET /"+m.ID+"/files/"+name, "")
	})
}

func TestServeFile(t *testing.T) {
	run(t, withProvider, func(t *testing.T, f *fixture) {
		m, _ := f.hostMeeting()
		item := f.storeFile(m, filespb.Kind_MINUTES, "md")
		if left := time.Until(item.Expires).Round(time.Hour); left != 30*day ||
			f.files.Retention("meeting-of-an-application") != 0 {
			t.Errorf("the file is kept for %v, or an application's files expire", left)
		}
		for range 10 { // more requests than may run concurrently
			for ranges, want := range map[string]string{"": "200 <html>0123", "bytes=6-7": "206 01", "bytes=-1": "206 3", "bytes=1-1,0-0": "200 <html>0123"} {
				if w := f.fetch(item.Formats[0].URL, ranges); fmt.Sprint(w.Code, " ", w.Body) != want {
					t.Fatalf("%q: %d %s, want %s", ranges, w.Code, w.Body, want)
				}
			}
		}
		h := f.fetch(item.Formats[0].URL+"?download=1", "").Header()
		if !strings.HasPrefix(h.Get("Content-Type"), "text/plain") || !strings.HasPrefix(h.Get("Content-Disposition"), "attachment") {
			t.Errorf("headers: %v", h)
		}
		f.expect("", "user=host", "PATCH /"+m.ID, `{"title":"Comité: 1/2"}`)
		h = f.fetch(item.Formats[0].URL+"?language=de", "").Header()
		_, parameters, _ := mime.ParseMediaType(h.Get("Content-Disposition"))
		if got := parameters["filename"]; !strings.HasPrefix(got, "Comité 1 2 - Protokoll - 2000-01-01T") {
			t.Errorf("the file is saved as %q", got)
		}
		f.expect("", "user=host", "DELETE /"+m.ID, "")
		if left := f.opts.Files.List(directory.RoomName(m.ID)); len(left) > 0 {
			t.Errorf("a deleted meeting has the files %v", left)
		}
	})
}

func TestRecordingButton(t *testing.T) {
	run(t, withProvider, func(t *testing.T, f *fixture) {
		m, egress := f.hostMeeting()
		egress.Items = []*livekit.EgressInfo{{EgressId: "EG_application"}}
		for range 2 {
			f.expect("", "user=host", "POST /"+m.ID+"/recording/start", "")
		}
		f.listed(m, "recording")
		f.expect("", "user=host", "POST /"+m.ID+"/recording/stop", "")
		f.listed(m, "processing")
		f.expect("recording_external", "user=host", "POST /"+m.ID+"/recording/stop", "")
	})
}

func TestMissingFileIsNotListedAsReady(t *testing.T) {
	run(t, withProvider, func(t *testing.T, f *fixture) {
		m, _ := f.hostMeeting()
		f.storeFile(m, filespb.Kind_RECORDING, "mp4")
		if err := os.RemoveAll(storage.DefaultDir(f.deps.Config)); err != nil {
			t.Fatal(err)
		}
		f.listed(m, "missing")
	})
}

func TestHostAndVisitorsKnowTheRecordingState(t *testing.T) {
	run(t, withProvider, func(t *testing.T, f *fixture) {
		m, egress := f.hostMeeting()
		visitor := "Bearer " + f.expect("", "", "POST /"+m.ID+"/open", joinBody(m)).Pass
		press := func(button string) func() {
			return func() { f.expect("", "user=host", "POST /"+m.ID+"/recording/"+button, "") }
		}
		fillDisk := func() {
			egress.Items[1].Status, egress.Items[1].Details = livekit.EgressStatus_EGRESS_ENDING, statemachine.ReasonStorage.Details()
		}
		for i, step := range []struct {
			do          func()
			recording   bool
			interrupted string
		}{{press("start"), true, ""}, {press("stop"), false, ""}, {press("start"), true, ""}, {fillDisk, false, "EG_1"}, {press("start"), true, ""}} {
			step.do()
			notices, state := f.expect("", visitor, "GET /"+m.ID+"/notices", ""), f.expect("", "user=host", "GET /"+m.ID+"/state", "")
			if notices.Recording != step.recording || state.Interrupted != step.interrupted {
				t.Errorf("step %d: recording %v, interrupted %q", i, notices.Recording, state.Interrupted)
			}
		}
		f.expect("not_found", "", "GET /"+m.ID+"/notices", "")
	})
}

func TestRetryMinutes(t *testing.T) {
	run(t, withProvider, func(t *testing.T, f *fixture) {
		m, _ := f.hostMeeting()
		attempts := 0
		produce := func(_ context.Context, room, group string) error {
			attempts++
			return f.opts.Files.Mark(files.Draft{Room: room, Group: group, Kind: filespb.Kind_MINUTES, Extension: "md"}, filespb.State_PENDING)
		}
		f.opts.Files.OnRetry(produce)
		if err := produce(t.Context(), directory.RoomName(m.ID), "a"); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Hour + time.Second) // the producer has failed
		item := f.listed(m, "failed")[0]
		for range 2 {
			f.expect("", "user=host", "POST /"+m.ID+"/files/"+item.ID+"/retry", "")
		}
		if f.listed(m, "processing"); attempts != 2 {
			t.Errorf("%d attempts", attempts)
		}
		f.storeFile(m, filespb.Kind_MINUTES, "md")
	})
}
