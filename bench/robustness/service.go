package robustness

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path"
	"slices"
	"strings"
	"time"

	"maille/bench/robustness/history"
	"maille/bench/robustness/schedule"
	"maille/node/egress/storage"
	"maille/node/files"
	adminpb "maille/proto/admin"
)

const (
	// knockInterval is shorter than the page's, so that guests are in the meeting before its first fault.
	knockInterval = 200 * time.Millisecond
	// knockTimeout is longer than any fault.
	knockTimeout = time.Minute
	// stranger is a guest whom the host never admits.
	stranger = "mallory"
)

// meeting is the meeting of the meeting service.
type meeting struct{ id, linkKey, hostKey string }

type object = map[string]any

// reply has the fields of all responses of the meeting service.
type reply struct {
	Code, Reason, Token, Identity, Room, Pass, Receipt string
	Recording, Transcript, Webinar                     bool
	Messages, Shares                                   []struct{ ID string }
	Interrupted                                        string `json:"interrupted_recording"`
	PrivateChat                                        bool   `json:"private_chat"`
	Invited                                            string
	Waiting                                            []struct{ ID, Name string }
	Visits                                             []listedVisit
	Groups                                             []struct{ ID string }
	People                                             []struct{ ID string }
	vote
	Items []struct {
		ID, State string
		Formats   []struct{}
	}
}

func (r *run) createMeeting() {
	m := must(r.running()[0].node.Admin().CreateMeeting(context.Background(), new(adminpb.CreateMeetingRequest)))
	link, hostKey, _ := strings.Cut(m.HostLink, "#host=")
	r.room, r.meeting = m.Room, meeting{m.Id, path.Base(link), hostKey}
	r.request(r.running()[0].Name(), schedule.Host, "PATCH", object{"attendance": true})
	r.request(r.running()[0].Name(), schedule.Host, "POST chat/history", object{"on": true})
	time.Sleep(time.Second) // for replication
}

// request sends a request such as "POST lock" with a user's cookies. If it fails, the reply has a Code.
func (r *run) request(node, user, request string, body object) reply {
	return r.requestWithPass(node, user, "", request, body)
}

// requestWithPass is for the routes that need the pass from an admission.
func (r *run) requestWithPass(node, user, pass, request string, body object) (out reply) {
	method, route, _ := strings.Cut(request, " ")
	url := fmt.Sprintf("http://%s:7880/m/api/meetings/%s", node, path.Join(r.meeting.id, route))
	req := must(http.NewRequest(method, url, bytes.NewReader(must(json.Marshal(body)))))
	req.AddCookie(&http.Cookie{Name: "maille-browser", Value: user})
	if user == schedule.Host || user == newcomer || isTypist(user) { // these must get past a lock
		req.AddCookie(&http.Cookie{Name: "maille-host", Value: r.meeting.hostKey})
	}
	if pass != "" {
		req.Header.Set("Authorization", "Bearer "+pass)
	}
	response, err := fetch(r.backend, req)
	_ = json.Unmarshal(response, &out) // some responses have no body
	out.Code = cmp.Or(out.Code, errorText(err))
	return out
}

func (r *run) knock(node, user string) reply {
	return r.request(node, user, "POST join", object{"link": r.meeting.linkKey, "name": user})
}

// enter asks to join until the host has admitted a user. The token is empty after a refusal.
func (r *run) enter(user, region string) (identity, token string) {
	nodes := r.random(user, r.now())
	for start := time.Now(); time.Since(start) < knockTimeout; time.Sleep(knockInterval) {
		switch answer := r.knock(r.balance(nodes, region).Name(), user); {
		case answer.Token != "" || answer.Code == "removed" || answer.Code == "locked":
			return answer.Identity, answer.Token
		case answer.Reason == "approval":
			node := r.balance(nodes, "").Name()
			for _, w := range r.request(node, schedule.Host, "GET state", nil).Waiting {
				if w.Name == user {
					r.request(node, schedule.Host, "POST admit", object{"ids": []string{w.ID}})
				}
			}
		}
	}
	r.record(history.Event{Kind: history.Stranded, Name: user})
	return "", ""
}

// moderate starts an action of the host. It returns false if the step is not one.
func (r *run) moderate(s schedule.Step) bool {
	if !r.UsesService() {
		return false
	}
	v, _ := r.view(s.Target)
	e := history.Event{Kind: history.Call, Since: r.now(), Node: r.balance(r.random(s), "").Name(), Room: r.room}
	on := !slices.Contains([]schedule.Op{
		schedule.StopRecording, schedule.StopTranscript, schedule.StopWebinar, schedule.Unshare,
		schedule.ForbidPrivateChat,
	}, s.Op)
	route := ""
	switch s.Op {
	case schedule.HostMute:
		if v.Track == "" {
			return true
		}
		route, e.Name, e.Identity, e.Sid, e.Track = "mute", "MutePublishedTrack", v.Identity, v.Sid, v.Track
	case schedule.Remove:
		route, e.Name, e.Identity, e.Sid = "remove", "RemoveParticipant", v.Identity, v.Sid
	case schedule.Lock:
		route, e.Key = "lock", history.Locked
	case schedule.Record:
		route, e.Key = "recording/start", history.Recording
	case schedule.StopRecording:
		route, e.Key = "recording/stop", history.Recording
	case schedule.Transcribe, schedule.StopTranscript:
		route, e.Key = "transcription", history.Transcript
	case schedule.Webinar, schedule.StopWebinar:
		route, e.Key = "webinar", history.Webinar
	case schedule.AllowPrivateChat, schedule.ForbidPrivateChat:
		route, e.Key = "chat/private", history.PrivateChat
	case schedule.Share, schedule.Unshare:
		e.Key = history.Shared
	case schedule.KeepMessage:
		r.steps.Go(func() { r.writeChat(s) })
		return true
	default:
		return r.attend(s) || r.chair(s)
	}
	if e.Key != "" {
		e.Name, e.Value = history.Toggle, fmt.Sprint(on)
	}
	r.steps.Go(func() {
		if e.Key == history.Shared {
			e.Error = r.share(e.Node, on)
		} else {
			body := object{"identity": v.Identity, "on": on, "transcript": true}
			e.Error = r.request(e.Node, schedule.Host, "POST "+route, body).Code
		}
		r.record(e)
	})
	return true
}

// share creates or revokes a link to one of the files that a node lists, and returns the code of a failure.
func (r *run) share(node string, on bool) string {
	switch listing := r.request(node, schedule.Host, "GET files", nil); {
	case on && len(listing.Items) > 0:
		return r.request(node, schedule.Host, "POST shares", object{"items": []string{listing.Items[0].ID}}).Code
	case !on && len(listing.Shares) > 0:
		return r.request(node, schedule.Host, "DELETE shares/"+listing.Shares[0].ID, nil).Code
	}
	return "nothing is listed"
}

// observeService returns what a node tells the host, the guests and a stranger.
func (r *run) observeService(node string) history.Event {
	ask := func(route string) reply { return r.request(node, schedule.Host, "GET "+route, nil) }
	verdict := func(user string) string {
		answer := r.knock(node, user)
		return cmp.Or(answer.Code, answer.Reason, "admitted")
	}
	notices, state, listing := ask("notices"), ask("state"), ask("files")
	e := history.Event{Kind: history.Service, Node: node, ID: state.Interrupted, Reason: verdict(stranger), Error: cmp.Or(notices.Code, state.Code, listing.Code)}
	e.Entries = map[string]string{
		history.Recording: fmt.Sprint(notices.Recording), history.Transcript: fmt.Sprint(notices.Transcript), history.Locked: fmt.Sprint(e.Reason == "locked"),
		history.Webinar: fmt.Sprint(state.Webinar), history.Shared: fmt.Sprint(len(listing.Shares) > 0),
		history.PrivateChat: fmt.Sprint(state.PrivateChat),
	}
	for _, m := range r.request(node, newcomer, "GET chat", nil).Messages { // a host who has left gets no later ones
		e.Entries["message/"+m.ID] = "kept"
	}
	e.Unlisted = r.storedFiles()
	for _, item := range listing.Items {
		e.Entries["file/"+item.ID] = item.State
		e.Unlisted -= len(item.Formats)
	}
	visits := ask("attendance").Visits
	for name, u := range r.users {
		names := listedNames(visits, u.identity)
		e.Entries["listed/"+u.identity], e.Entries["names/"+u.identity] = fmt.Sprint(names != ""), names
		e.Entries["user/"+u.identity] = verdict(name)
	}
	if r.HoldsCouncil() {
		r.observeCouncil(node, e.Entries)
	}
	return e
}

// storedFiles counts the meeting's files on all disks, without their copies.
func (r *run) storedFiles() int {
	var names []string
	for _, m := range r.machines {
		names = append(names, must(fs.Glob(os.DirFS(storage.DefaultDir(m.options.Config)), files.Dir(r.room)+"/*"))...)
	}
	slices.Sort(names)
	return len(slices.Compact(names))
}
