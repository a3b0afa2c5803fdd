package integration

import (
	"bytes"
	"cmp"
	"encoding/json"
	"io"
	"maps"
	"net/http"
	"net/http/cookiejar"
	"path"
	"slices"
	"strings"
	"time"

	"maille/bench/load/client"
	"maille/node/config"
	adminpb "maille/proto/admin"
	"maille/proto/livekit"
)

// propagation is more than the time in which a host's decision takes effect on all nodes of a healthy cluster.
const propagation = time.Second

func enableMeetings(cfg *config.Config) { cfg.Meetings.Enabled = true }

func (c *Cluster) createMeeting(node, access string) *adminpb.Meeting {
	c.t.Helper()
	m, err := c.Nodes[node].Node.Admin().CreateMeeting(c.t.Context(), &adminpb.CreateMeetingRequest{Title: "Council", Access: access})
	check(c.t, err)
	time.Sleep(propagation)
	return m
}

// visitor makes the requests of the meeting service's page, with the cookies of one browser.
type visitor struct {
	*Client                       // nil until the visitor enters
	c                             *Cluster
	http                          *http.Client
	header                        http.Header
	node, name                    string
	id, link, hostKey             string
	pass, firstToken, ownIdentity string
}

type object = map[string]any

// meetingReply has the fields of all responses.
type meetingReply struct {
	Code, State, Reason, Token, Identity, Role, Pass, Path, Receipt string
	HostPath                                                        string `json:"host_path"`
	Locked                                                          bool
	Waiting                                                         []struct{ ID, Name string }
	Meetings                                                        []struct{ Title string }
	Messages                                                        []struct{ Text string }
	Deleted                                                         []struct{ ID string }
	DialIn                                                          struct{ PIN string } `json:"dial_in"`
	Items                                                           []struct{ Formats []struct{ URL string } }
	Shares                                                          []struct{ Path string }
	Visits                                                          []struct {
		Name, User string
		JoinedS    int64 `json:"joined_s"`
		LeftS      int64 `json:"left_s"`
	}
	header http.Header
	body   []byte
}

func (c *Cluster) visit(node, name, link string) *visitor {
	v := &visitor{c: c, node: node, name: name, http: &http.Client{Transport: c.httpTransport(node), Timeout: 20 * time.Second}}
	v.clearCookies()
	v.follow(link)
	return v
}

func (v *visitor) follow(link string) {
	link, v.hostKey, _ = strings.Cut(link, "#host=")
	v.id, v.link = path.Base(path.Dir(link)), path.Base(link)
}

func (v *visitor) clearCookies() {
	jar, err := cookiejar.New(nil)
	check(v.c.t, err)
	v.http.Jar, v.pass = jar, ""
}

// reload keeps only the cookies and the address bar.
func (v *visitor) reload() *visitor {
	if v.Client != nil {
		_ = v.Close()
	}
	v.Client, v.pass, v.hostKey = nil, "", ""
	return v
}

func (v *visitor) request(method, route string, body object) (reply meetingReply) {
	v.c.t.Helper()
	text, err := json.Marshal(body)
	check(v.c.t, err)
	r, err := http.NewRequest(method, "http://"+v.c.Nodes[v.node].Host.IP().String()+":7880"+path.Join("/m/api/meetings", v.id, route), bytes.NewReader(text))
	check(v.c.t, err)
	if maps.Copy(r.Header, v.header); v.pass != "" {
		r.Header.Set("Authorization", "Bearer "+v.pass)
	}
	res, err := v.http.Do(r)
	check(v.c.t, err)
	defer res.Body.Close()
	reply.body, err = io.ReadAll(res.Body)
	check(v.c.t, err)
	if len(reply.body) > 0 {
		check(v.c.t, json.Unmarshal(reply.body, &reply))
	}
	v.pass, reply.header = cmp.Or(reply.Pass, v.pass), res.Header
	return reply
}

// expect sends a request such as "POST lock", and checks its error code.
func (v *visitor) expect(code, request string, body object) meetingReply {
	v.c.t.Helper()
	method, route, _ := strings.Cut(request, " ")
	reply := v.request(method, route, body)
	if reply.Code != code {
		v.c.t.Fatalf("%s on %s, %s: error %q, want %q", v.name, v.node, request, reply.Code, code)
	}
	return reply
}

// read decodes the response to a GET request that must succeed.
func read[T any](v *visitor, route string) (response T) {
	v.c.t.Helper()
	check(v.c.t, json.Unmarshal(v.expect("", "GET "+route, nil).body, &response))
	return response
}

// act performs an action that must succeed, and waits for its effects.
func (v *visitor) act(route string, body object) meetingReply {
	v.c.t.Helper()
	defer time.Sleep(propagation)
	return v.expect("", "POST "+route, body)
}

// ask asks to join, and returns the error code, the reason to wait, or the role.
func (v *visitor) ask() string {
	v.c.t.Helper()
	r := v.request("POST", "join", object{"link": v.link, "host": v.hostKey, "name": v.name})
	if (r.Token != "") != (r.State == "admitted") {
		v.c.t.Fatalf("%s is %q with the token %q", v.name, r.State, r.Token)
	}
	if r.Token != "" {
		v.firstToken, v.ownIdentity = r.Token, r.Identity
	}
	return cmp.Or(r.Code, r.Reason, r.Role)
}

func (v *visitor) gets(want string) *visitor {
	v.c.t.Helper()
	if got := v.ask(); got != want {
		v.c.t.Fatalf("%s asks to join on %s and gets %q, want %q", v.name, v.node, got, want)
	}
	return v
}

func (v *visitor) enters(role string) *visitor {
	v.c.t.Helper()
	v.gets(role)
	return v.connects(v.firstToken, "")
}

// entersByPage is like enters, for a client whose chat the node records.
func (v *visitor) entersByPage(role string) *visitor {
	v.c.t.Helper()
	return v.connectsWith(client.Options{Token: v.gets(role).firstToken, BuiltInPage: true}, "")
}

func (v *visitor) connects(token, query string) *visitor {
	v.c.t.Helper()
	return v.connectsWith(client.Options{Token: token}, query)
}

func (v *visitor) connectsWith(o client.Options, query string) *visitor {
	v.c.t.Helper()
	var err error
	v.Client, err = v.c.Connect(v.node, o, query)
	check(v.c.t, err)
	time.Sleep(propagation)
	return v
}

// tokensFail checks that an SDK cannot join on any node with the visitor's first or refreshed token.
func (v *visitor) tokensFail() {
	v.c.t.Helper()
	tokens := []string{v.firstToken}
	if v.Client != nil {
		tokens = append(tokens, v.Token())
	}
	for node := range v.c.Nodes {
		for i, token := range tokens {
			if p, err := v.c.Connect(node, client.Options{Token: token}, ""); err == nil && p.Join().Participant.State != livekit.ParticipantInfo_DISCONNECTED {
				v.c.t.Fatalf("%s joins on %s with old token %d", v.name, node, i)
			}
		}
	}
}

// queue returns the names and IDs in a host's waiting list.
func (v *visitor) queue() (names, ids []string) {
	v.c.t.Helper()
	for _, w := range v.expect("", "GET state", nil).Waiting {
		names, ids = append(names, w.Name), append(ids, w.ID)
	}
	return names, ids
}

// answer admits or refuses one of those who wait.
func (v *visitor) answer(route, name string) {
	v.c.t.Helper()
	time.Sleep(propagation)
	names, ids := v.queue()
	i := slices.Index(names, name)
	if i < 0 {
		v.c.t.Fatalf("%s is not among those who wait: %q", name, names)
	}
	v.act(route, object{"ids": ids[i : i+1]})
}

func (v *visitor) sees(other *visitor) *livekit.ParticipantInfo {
	return v.Participants()[other.ownIdentity]
}
