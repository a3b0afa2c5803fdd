package integration

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"os/exec"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"maille/bench/fasttest"
	"maille/bench/load/client"
	"maille/bench/sim"
	"maille/node"
	"maille/node/config"
	adminpb "maille/proto/admin"
	"maille/proto/livekit"
)

var closedSeeds = flag.String("closed-seeds", fasttest.IfFull("1-10", "1-1"), "the seeds of TestClosedMeeting")

const (
	closedSteps = 12
	callerName  = "Phone 3601"
)

// Random admissions, absences, messages, role changes, sign-outs, faults and empty rooms, in meetings and webinars.
// After each, every credential issued so far gets on every route what the model says, and each person has received the
// chat, subtitles, media and names that it says. Groups with companions and a secret vote follow. Recordings, streams,
// documents and disks are searched at the end, and a closed session is followed by a recess.
//
// A seed draws the access, a webinar, pages or SDK clients, a slow speech server, a region limit, a transcript, and a
// recording with an HLS stream. Every fourth has a phone caller. Every sentence, message and name is a unique marker,
// which the test looks for in all signalling, data packets, HTTP responses, composed frames and files. The recording
// needs ffmpeg, and has no audio. make closed-meetings CLOSED_SEEDS=7-7 replays a seed.
func TestClosedMeeting(t *testing.T) {
	fasttest.RunSeeds(t, *closedSeeds, playClosedMeeting)
}

// In seed 137, a node replays a caller's digits from before a webinar. In seed 172, a stay outlasts its room.
func TestClosedMeetingRareCases(t *testing.T) {
	fasttest.OnlyIfFull(t)
	for _, seeds := range []string{"137-137", "172-172", "261-261", "372-372", "646-646"} {
		fasttest.RunSeeds(t, seeds, playClosedMeeting)
	}
}

func playClosedMeeting(t *testing.T, seed uint64) {
	j := startJury(t, seed)
	defer j.hangUp()
	for step := 0; step < closedSteps && !t.Failed(); {
		if what := j.act(); what != "" {
			step++
			t.Log(step, what)
			j.followClosedSession()
			j.observe()
		}
	}
	j.holdWorkshop()
	j.holdVote()
	j.searchCapture()
	j.searchDocuments()
	j.holdRecess()
	j.cutRegions()
	j.searchDisks()
}

// jury drives a meeting and its model. The owner acts on paris. The checks use lyon, which is also the one that
// fails.
type jury struct {
	*Cluster
	juryModel
	random *rand.Rand
	// choices decides about streams and companions, so that they do not change the steps of a seed.
	choices *rand.Rand
	speech  *speechServer
	markers int

	// The seed switches these on: a region limit that excludes brest, a recording with a live stream, and a transcript.
	limited, captured, transcribed bool
	egress                         string
	stages                         []stageNote
	// closings are the causes of a closed session at the last step, and consented those that the stream continues in.
	closings, consented []string
	spoken              []string // markers, over all rooms of the meeting

	chair      *visitor
	microphone *talker
	camera     string // the owner's track, unless the meeting is captured
	people     []*attendee
	issued     []*credential
	file       string          // the name of a transcript
	shares     map[string]bool // whether each key that was issued is still shared

	pin    string // empty in a meeting without calls
	caller juror
	phone  *telephone // nil between calls
	// callerID is the caller's identity in the room, and callerSeat their ID in the hosts' lists.
	callerID, callerSeat string
}

// attendee is a person with one browser.
type attendee struct {
	*visitor
	juror
	inbox     inbox
	anonymous []string // at the last search of the inbox
	wasListed bool     // by the audience, when last seen inside
	usesPage  bool     // and not an SDK
	signedIn  bool
	servedBy  string
	tab       int
	tabHosts  bool      // the role in which the tab last entered
	clients   []*Client // all sessions so far
}

func startJury(t *testing.T, seed uint64) *jury {
	random, nodes := rand.New(rand.NewPCG(seed, 0)), []string{"paris", "lyon"}
	if random.IntN(3) == 0 {
		nodes = append(nodes, "brest")
	}
	limited := len(nodes) == 3 && random.IntN(2) == 0
	c := StartOn(t, sim.New(seed), 10*time.Millisecond, func(o *node.Options) {
		enableSignIn(o)
		enableInboundSIP(&o.Config)
		o.Config.Meetings.DialInNumber, o.Config.Transcribe.URL, o.Config.DrainS = "+33 100", speechURL("main"), 1
		o.Config.Transcribe.Minutes.URL = speechURL("main")
		if limited {
			o.Config.RoomRegions = config.RoomRegions{"*": {"paris", "lyon"}}
			servers := map[string]string{"paris": speechURL("main")}
			o.Config.Transcribe.Regions, o.Config.Transcribe.Minutes.Regions = servers, servers
		}
	}, nodes...)
	_, noFFmpeg := exec.LookPath("ffmpeg")
	c.Single = true
	c.Net.Resolution(5 * time.Millisecond) // fewer distinct instants cost less CPU time
	c.startProvider("paris")
	j := &jury{
		Cluster: c, random: random, choices: rand.New(rand.NewPCG(seed, 1)), speech: c.startSpeechServer("main", "paris"),
		shares: make(map[string]bool), limited: limited,
		captured: random.IntN(4) == 0 && noFFmpeg == nil, transcribed: random.IntN(2) == 0,
	}
	hasCaller := seed%4 == 1 // a call triples the CPU time
	access := []string{"colleagues", "waiting_room"}[j.random.IntN(2)]
	if !hasCaller && j.random.IntN(2) == 0 {
		access = "link"
	}
	j.colleaguesEnter, j.linkSuffices = access == "colleagues", access == "link"
	j.chair = c.visit("paris", "Chair", "").signIn()
	link := j.chair.owns(access)
	j.seatChair()
	j.recordTranscript()
	j.startOutputs()
	if j.random.IntN(2) == 0 {
		j.toggleWebinar()
	}
	t.Logf("access: %s, webinar: %t, nodes: %d, limited: %t, captured: %t, transcribed: %t",
		access, j.webinar, len(nodes), j.limited, j.captured, j.transcribed)
	if hasCaller {
		j.pin = j.chair.expect("", "POST open", nil).DialIn.PIN
	}
	for i, name := range []string{"Annabelle", "Bartholomew", "Evangeline"}[j.random.IntN(2):] {
		a := &attendee{visitor: c.visit([]string{"lyon", "paris"}[i%2], name, link), juror: juror{user: name[0] != 'E'}}
		a.usesPage = j.random.IntN(2) == 0
		j.people = append(j.people, a)
		j.signIn(a)
		if a.user && j.random.IntN(3) == 0 {
			j.promote(a)
		}
		j.tryToEnter(a)
	}
	j.noteStage(time.Now())
	return j
}

func (j *jury) seatChair() {
	j.microphone = newTalker(j.chair.entersByPage("host").Client, livekit.Encryption_NONE)
	if !j.captured { // ffmpeg cannot decode simulated video
		j.camera = j.chair.PublishVideo(1, 2, 100).Info.Sid
	}
}

func (j *jury) startOutputs() {
	if j.transcribed {
		j.chair.act("transcription", object{"on": true, "transcript": true, "minutes": true})
	} else {
		j.chair.act("subtitles", nil)
	}
	j.startCapture()
}

func (j *jury) recordTranscript() {
	j.chair.act("transcription", object{"on": true, "transcript": true})
	j.microphone.say()
	j.chair.act("transcription", object{"on": false})
	j.waitFor(time.Minute, "the transcript", func() bool {
		for _, item := range j.chair.expect("", "GET files", nil).Items {
			for _, format := range item.Formats {
				j.file = path.Base(format.URL)
			}
		}
		return j.file != ""
	})
}

func (j *jury) issue(a *attendee, kind, header string, asHost, admitted bool) *credential {
	k := &credential{
		kind: kind, header: header, holder: &a.juror, signOuts: a.signOuts, asHost: asHost,
		admitted: admitted, inbox: &a.inbox,
	}
	j.issued = append(j.issued, k)
	return k
}

func bearerHeader(text string) string { return "Authorization: Bearer " + text }

func (j *jury) signIn(a *attendee) {
	if a.user {
		a.signIn()
	}
	a.expect("", "POST open", object{"link": a.link}) // a guest gets a cookie
	var cookies []string
	for _, c := range a.http.Jar.Cookies(a.origin()) {
		cookies = append(cookies, c.String())
	}
	a.signedIn = true
	j.issue(a, "cookies", "Cookie: "+strings.Join(cookies, "; "), false, false)
}

// act takes a random step and describes it, or returns "" if the step is not possible now.
func (j *jury) act() string {
	a := j.people[j.random.IntN(len(j.people))]
	defer j.dropUnwelcome()
	switch n := j.random.IntN(100); {
	case j.pin != "" && j.random.IntN(2) == 0:
		return j.actOnPhone()
	case len(j.Nodes) == 3 && j.random.IntN(10) == 0:
		return j.fail()
	case j.random.IntN(5) == 0:
		return j.sendSomething(a)
	case n < 35:
		return j.tryToEnter(a)
	case n < 50:
		return j.goAway(a)
	case n < 78:
		return j.decideAbout(a)
	case n < 84:
		return j.signOut(a)
	case n < 94:
		return j.decide()
	case n < 97:
		return j.emptyRoom()
	}
	return j.fail()
}

// dropUnwelcome applies to the model what a node does to those who may no longer stay.
func (j *jury) dropUnwelcome() {
	for _, a := range j.people {
		if a.inside != nil && !j.admits(a.inside) {
			j.noteToken(a)
			a.exit(time.Time{})
			for _, k := range j.issued {
				k.expelled = k.expelled || k.identity == a.ownIdentity
			}
		}
	}
}

// noteToken adds the token that the node has renewed during the session.
func (j *jury) noteToken(a *attendee) {
	renewed := *a.inside
	renewed.header = bearerHeader(a.Token())
	j.issued = append(j.issued, &renewed)
}

func (j *jury) tryToEnter(a *attendee) string {
	if a.inside != nil {
		return ""
	}
	if !a.signedIn {
		j.signIn(a)
	}
	if a.tabHosts != a.organiser {
		a.tab, a.tabHosts, a.catchUpBy = a.tab+1, a.organiser, time.Time{}
	}
	if j.random.IntN(3) == 0 { // the subtitle arrives after the person has entered
		const delay = 4 * time.Second
		j.speak(delay)
		defer time.Sleep(delay)
	}
	if margin := 3 * time.Second; time.Until(a.catchUpBy).Abs() < margin { // the node's clock starts a little later
		time.Sleep(2 * margin)
	}
	a.pass = "" // as after a reload
	ask := func() meetingReply {
		return a.request("POST", "join", object{"link": a.link, "name": a.name, "tab": fmt.Sprint(a.tab)})
	}
	r := ask()
	if r.Token == "" && r.Pass != "" {
		j.issue(a, "pass", bearerHeader(r.Pass), a.organiser, false)
		if a.out == "" && j.random.IntN(4) > 0 {
			j.chair.answer("admit", a.name)
			a.approved, r = true, ask()
		}
	}
	if want := j.admits(&credential{kind: "cookies", holder: &a.juror, signOuts: a.signOuts}); want != (r.Token != "") {
		j.t.Fatalf("%s asks to join, and gets %q %q; want admitted: %t", a.name, r.Code, r.State, want)
	}
	if r.Token == "" {
		j.sneakIn(a, "lyon")
		return a.name + " stays out"
	}
	j.issue(a, "pass", bearerHeader(r.Pass), a.organiser, true)
	a.enter(j.issue(a, "token", bearerHeader(r.Token), a.organiser, true), time.Now())
	a.inside.identity = r.Identity
	a.connectsWith(a.inbox.watching(client.Options{Token: r.Token, BuiltInPage: a.usesPage}), "")
	a.ownIdentity, a.clients, a.saidWhenLastIn = r.Identity, append(a.clients, a.Client), len(j.said)
	a.wasListed = j.onStage(&a.juror)
	a.servedBy = livekit.NodeOf(a.Join().Participant)
	return a.name + " enters"
}

// sneakIn tries to resume the last session. observe checks that this client receives nothing.
func (j *jury) sneakIn(a *attendee, node string) {
	if a.Client == nil {
		return
	}
	o := client.Options{Token: a.Token(), SDK: livekit.ClientInfo_JS, After: a.Client.Client}
	if p, err := j.Connect(node, a.inbox.watching(o), ""); err == nil {
		a.clients = append(a.clients, p)
	}
}

func (j *jury) goAway(a *attendee) (what string) {
	if a.inside == nil {
		return ""
	}
	j.noteToken(a)
	var grace time.Duration
	switch j.random.IntN(5) {
	case 0:
		what, grace, _ = " loses the connection", 15*time.Minute, a.Drop()
	case 1, 2:
		what, grace, _ = " reloads", 2*time.Minute, a.Close()
	default:
		what, a.tab, _ = " leaves", a.tab+1, a.Close()
	}
	j.waitFor(time.Minute, "the departure", func() bool { return j.chair.sees(a.visitor) == nil })
	a.exit(time.Now().Add(grace))
	return a.name + what
}

func (j *jury) decideAbout(a *attendee) string {
	switch n := j.random.IntN(4); {
	case a.organiser:
		j.chair.expect("", "DELETE organisers", object{"email": addressOf(a.name)})
		time.Sleep(propagation)
		a.organiser = false
		if a.inside != nil && a.inside.asHost && a.out == "" && (a.cohost || !j.locked || a.passesLock) {
			a.approved = true // by staying
		}
		return a.name + " is dismissed"
	case n == 0 && a.user:
		return j.promote(a)
	case a.ownIdentity == "":
		return ""
	case a.out != "":
		return j.allowBack(a)
	case n == 1 && a.inside != nil:
		a.cohost = !a.cohost
		j.chair.act("cohost", object{"identity": a.ownIdentity, "on": a.cohost})
		return fmt.Sprint(a.name, " is a co-host: ", a.cohost)
	}
	return j.expel(a, []string{"hold", "remove"}[j.random.IntN(2)])
}

func (j *jury) allowBack(a *attendee) string {
	seat := a.ownIdentity[:strings.LastIndex(a.ownIdentity, "-")]
	j.chair.act(map[string]string{"held": "admit", "removed": "readmit"}[a.out], object{"ids": []string{seat}})
	a.out, a.approved, a.passesLock, a.cohost = "", true, true, false
	a.passesScreening = true
	j.anyoneOut = slices.ContainsFunc(j.people, func(a *attendee) bool { return a.out != "" })
	return a.name + " is allowed back"
}

func (j *jury) expel(a *attendee, route string) string {
	j.chair.act(route, object{"identity": a.ownIdentity})
	for _, other := range j.people {
		if !j.anyoneOut {
			other.passesScreening = other.inside != nil
		}
	}
	j.anyoneOut = true
	a.out, a.catchUpBy = map[string]string{"hold": "held", "remove": "removed"}[route], time.Time{}
	return a.name + " is " + a.out
}

func (j *jury) promote(a *attendee) string {
	j.chair.act("organisers", object{"email": addressOf(a.name)})
	a.organiser = true
	return a.name + " becomes a co-organiser"
}

func (j *jury) signOut(a *attendee) string {
	if !a.user || !a.signedIn {
		return ""
	}
	defer time.Sleep(propagation)
	defer j.checkSignedOut(a)
	a.signedIn, a.signOuts = false, a.signOuts+1
	switch way := j.random.IntN(6); {
	case way < 2:
		a.browse("POST", "/auth/signout")
		return a.name + " signs out"
	case way < 5:
		named := [][]string{{"sub"}, {"sid"}, {"sub", "sid"}}[way-2]
		j.logOutAtProvider("paris", a.name, named...)
		return fmt.Sprint(a.name, " logs out at the provider, which names ", named)
	}
	_, err := j.Nodes["paris"].Node.Admin().SignOutUser(j.t.Context(), &adminpb.UserRequest{User: addressOf(a.name)})
	check(j.t, err)
	return "an operator signs out " + a.name
}

func (j *jury) decide() string {
	switch j.random.IntN(5) {
	case 0:
		j.chatShared = !j.chatShared
		j.chair.act("chat/history", object{"on": j.chatShared})
		return fmt.Sprint("the chat is shared: ", j.chatShared)
	case 1:
		return j.toggleShare()
	case 2:
		return j.toggleWebinar()
	}
	j.locked = !j.locked
	j.chair.act("lock", object{"on": j.locked})
	for _, a := range j.people {
		if a.passesLock = a.inside != nil; j.locked {
			a.catchUpBy = time.Time{}
		}
	}
	return fmt.Sprint("the meeting is locked: ", j.locked)
}

func (j *jury) toggleWebinar() string {
	j.caller.muted = j.caller.muted || !j.maySpeak(&j.caller)
	j.webinar, j.caller.floor = !j.webinar, false
	j.chair.act("webinar", object{"on": j.webinar})
	return fmt.Sprint("webinar: ", j.webinar)
}

func (j *jury) toggleShare() string {
	item := strings.TrimSuffix(j.file, path.Ext(j.file))
	for key, shared := range j.shares {
		if shared {
			j.chair.expect("", "DELETE shares/"+item, nil)
			j.shares[key] = false
			time.Sleep(propagation)
			return "the file is no longer shared"
		}
	}
	j.chair.act("shares", object{"items": []string{item}})
	j.shares[path.Base(j.chair.expect("", "GET files", nil).Shares[0].Path)] = true
	return "the file is shared"
}
