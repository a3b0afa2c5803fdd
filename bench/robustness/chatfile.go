package robustness

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path"
	"strings"
	"time"

	"maille/bench/robustness/history"
	"maille/bench/robustness/schedule"
	adminpb "maille/proto/admin"
	"maille/proto/livekit"
)

// A second meeting runs beside the recorded room. Its host sends a file in the chat before the faults.

// fileHost has the host link of that meeting, as all typists do.
const fileHost = typistPrefix + "-of-a-file"

// chatFile is a file whose upload has succeeded.
type chatFile struct {
	id, room, roomSid string
	content           []byte
}

// chatFileRequest sends a request of fileHost with a body that need not be JSON.
func (r *recordingRun) chatFileRequest(node, method, route string, body []byte) ([]byte, error) {
	url := fmt.Sprintf("http://%s:7880/m/api/meetings/%s/%s", node, r.meeting.id, route)
	req := must(http.NewRequest(method, url, bytes.NewReader(body)))
	req.AddCookie(&http.Cookie{Name: "maille-browser", Value: fileHost})
	req.AddCookie(&http.Cookie{Name: "maille-host", Value: r.meeting.hostKey})
	req.Header.Set("Authorization", "Bearer "+r.knock(node, fileHost).Pass)
	return fetch(r.backend, req)
}

func (r *recordingRun) roomSid(node, room string) string {
	list := new(livekit.ListRoomsResponse)
	_ = twirp(r.backend, node, "ListRooms", token(backendClaims(room)), &livekit.ListRoomsRequest{Names: []string{room}}, list)
	if len(list.Rooms) == 0 {
		return ""
	}
	return list.Rooms[0].Sid
}

func (r *recordingRun) sendChatFile(s schedule.Step) {
	random := r.random(s)
	p := r.running()[random.IntN(r.Nodes)]
	m := must(p.node.Admin().CreateMeeting(context.Background(), new(adminpb.CreateMeetingRequest)))
	link, hostKey, _ := strings.Cut(m.HostLink, "#host=")
	r.meeting = meeting{m.Id, path.Base(link), hostKey}
	admission := r.knock(p.Name(), fileHost)
	r.openIn(m.Room, fileHost, p.Region(), admission.Identity, admission.Token)
	time.Sleep(time.Second) // until the room is open

	f := &chatFile{room: m.Room, roomSid: r.roomSid(p.Name(), m.Room)}
	f.content = bytes.Repeat(fmt.Appendf(nil, "<file of seed %d>", r.Seed), 1+random.IntN(15_000))
	var created struct{ ID string }
	answer, err := r.chatFileRequest(p.Name(), http.MethodPost, "attachments", must(json.Marshal(object{"size": len(f.content)})))
	if err == nil {
		check(json.Unmarshal(answer, &created))
		_, err = r.chatFileRequest(p.Name(), http.MethodPost, "attachments/"+created.ID+"?offset=0", f.content)
	}
	if r.logf("sent the chat file %s through %s: %v", created.ID, p.Name(), err); err == nil {
		f.id = created.ID
		r.locked(func() { r.chatFile = f })
	}
}

// checkChatFile downloads the file through every node, unless the faults have ended its meeting.
func (r *recordingRun) checkChatFile() (violations []history.Violation) {
	f := r.chatFile
	if f == nil {
		return nil
	}
	for _, p := range r.running() {
		var got []byte
		var err error
		for start := time.Now(); !bytes.Equal(got, f.content) && time.Since(start) < settleTimeout; time.Sleep(time.Second) {
			if sid := r.roomSid(p.Name(), f.room); sid != f.roomSid && time.Since(start) > settleTimeout/2 {
				r.count("chat files: their meeting has ended")
				return nil
			}
			got, err = r.chatFileRequest(p.Name(), http.MethodGet, fmt.Sprintf("attachments/%s?offset=0&length=%d", f.id, len(f.content)), nil)
		}
		if r.count(string(history.ChatFiles) + ": checked"); !bytes.Equal(got, f.content) {
			detail := fmt.Sprintf("%s returns %d of %d bytes: %v", p.Name(), len(got), len(f.content), err)
			violations = append(violations, history.Violation{Invariant: history.ChatFiles, Detail: detail})
		}
	}
	return violations
}

// chatFileRemains searches the data directories, after the meeting.
func (r *recordingRun) chatFileRemains() (violations []history.Violation) {
	for _, p := range r.running() {
		dir := os.DirFS(p.dataDir)
		_ = fs.WalkDir(dir, ".", func(name string, _ fs.DirEntry, _ error) error {
			if r.chatFile != nil && strings.Contains(name, r.chatFile.id) {
				detail := fmt.Sprintf("%s still has %s after the meeting", p.Name(), name)
				violations = append(violations, history.Violation{Invariant: history.ChatFiles, Detail: detail})
			}
			return nil
		})
	}
	return violations
}
