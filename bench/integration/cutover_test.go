package integration

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coder/websocket"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"maille/bench/fasttest"
	"maille/bench/load/client"
	"maille/node/auth"
	adminpb "maille/proto/admin"
	cutoverpb "maille/proto/cutover"
	"maille/proto/livekit"
)

// nameReleaseTime covers a room's departure timeout, and the release of its name.
const nameReleaseTime = 2 * time.Minute

func TestCutoverSignalling(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, lk := startCutover(t, 1, "", "paris")
		who, ws, greeting := c.knock("paris", "first", "future=a;b")
		if want := fmt.Sprintf("livekit 10.1.0.%d future=a;b", c.hosts.Load()+1); greeting != want {
			t.Fatalf("%s has answered %q, want %q", who, greeting, want)
		}
		if code, _ := c.get("paris", "/rtc/validate?access_token=forged"); code != 401 {
			t.Errorf("an invalid token gets %d", code)
		}
		c.setCutover("paris", &cutoverpb.Rule{Share: 100})
		leave := lk.enter("older")
		c.expectSide("paris", "older", "livekit")
		c.expectSide("paris", "first", "livekit")
		ann := c.Join("paris", "new", "ann")
		if _, body := c.get("paris", "/rtc/v1/validate?access_token="+c.Token(defaultClaims("bob", "first"))); body != mockGreeting {
			t.Errorf("validate: %s", body)
		}
		_, resumed, _ := c.knock("paris", "first", "reconnect=1")
		_ = resumed.CloseNow()

		lk.update(func() { lk.down = true })
		c.expectSide("paris", "new", "maille")
		c.expectSide("paris", "unknown", "503")
		c.expectSide("paris", "first", "502")
		lk.update(func() { lk.down = false })
		s := c.cutoverStatus("paris")
		if s.Maille.Joins != 2 || s.Maille.FailedJoins != 0 || s.Livekit.Joins != 4 || s.Livekit.FailedJoins != 1 || s.Livekit.Reconnections != 1 ||
			s.Refused != 1 || s.Summary.MailleRooms != 1 || s.Summary.LivekitRooms != 2 || s.Summary.CanTurnOff {
			t.Errorf("status: %v", s)
		}
		if got := c.Metrics("paris")[`maille_cutover_joins_total{result="failed",side="livekit"}`]; got != 1 {
			t.Errorf("the metric has %v failed joins", got)
		}

		leave()
		check(t, ann.Close())
		time.Sleep(3 * time.Minute) // longer than every timeout of the HTTP server
		check(t, ws.Write(t.Context(), websocket.MessageBinary, []byte("ping")))
		if _, b, err := ws.Read(t.Context()); string(b) != "ping" {
			t.Errorf("echo: %q, %v", b, err)
		}
		c.expectSide("paris", "older", "maille")
		c.setCutover("paris", new(cutoverpb.Rule))
		c.expectSide("paris", "new", "livekit")
		c.expectSide("paris", "older", "maille")

		defer lk.enter("older")()
		time.Sleep(11 * time.Second)
		if s := c.Status("paris"); s.Cutover.GetSplitRooms() != 1 || !strings.Contains(fmt.Sprint(s.Problems), "1 room on both") {
			t.Errorf("a client has bypassed the nodes: %v, %v", s.Cutover, s.Problems)
		}
		c.Stop(c.Nodes["paris"])
		if _, _, err := ws.Read(t.Context()); err == nil || websocket.CloseStatus(err) != -1 {
			t.Errorf("a stopped node must drop the connection, so that the client resumes: %v", err)
		}
	})
}

func TestCutoverAPI(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, lk := startCutover(t, 2, "", "paris")
		c.setCutover("paris", &cutoverpb.Rule{Rooms: []string{"ours*"}})
		api := c.backend("paris", &auth.Grants{
			RoomCreate: true, RoomList: true, RoomRecord: true, SIPAdmin: true, IngressAdmin: true, RoomAdmin: true, Room: "theirs", DestinationRoom: "ours",
		})
		for _, room := range []string{"ours", "theirs"} {
			api.do("RoomService/CreateRoom", &livekit.CreateRoomRequest{Name: room}, new(livekit.Room))
			api.do("SIP/CreateSIPDispatchRule", &livekit.CreateSIPDispatchRuleRequest{DispatchRule: &livekit.SIPDispatchRuleInfo{
				Name: room, Rule: &livekit.SIPDispatchRule{Rule: &livekit.SIPDispatchRule_DispatchRuleDirect{
					DispatchRuleDirect: &livekit.SIPDispatchRuleDirect{RoomName: room, Pin: "1234"},
				}},
			}}, new(livekit.SIPDispatchRuleInfo))
		}
		api.do("Egress/StartRoomCompositeEgress", &livekit.RoomCompositeEgressRequest{RoomName: "theirs", CustomBaseUrl: "nodes refuse this"}, new(livekit.EgressInfo))
		rooms, rules := new(livekit.ListRoomsResponse), new(livekit.ListSIPDispatchRuleResponse)
		api.do("RoomService/ListRooms", new(livekit.ListRoomsRequest), rooms)
		api.do("SIP/ListSIPDispatchRule", new(livekit.ListSIPDispatchRuleRequest), rules)
		api.do("Ingress/ListIngress", new(livekit.ListIngressRequest), new(livekit.ListIngressResponse))
		if len(rooms.Rooms) != 2 || len(rules.Items) != 2 || lk.has("ours") || len(lk.rules) != 1 {
			t.Fatalf("rooms: %v, rules: %v, LiveKit's rules: %v", rooms, rules, lk.rules)
		}

		echo := new(livekit.Room)
		if api.do("Future/Method", &livekit.Room{Name: "untouched"}, echo); echo.Name != "untouched" {
			t.Errorf("an unknown method: %v", echo)
		}
		if api.call("RoomService/GetParticipant", &livekit.RoomParticipantIdentity{Room: "theirs"}, nil) != "not_found" || api.meta["future"] != "kept" {
			t.Errorf("LiveKit's error has become %q, %v", api.lastMessage, api.meta)
		}
		if api.call("Ingress/DeleteIngress", &livekit.DeleteIngressRequest{IngressId: "IN_none"}, nil) != "not_found" {
			t.Errorf("an unknown ID: %s", api.lastMessage)
		}
		if api.call("RoomService/MoveParticipant", &livekit.MoveParticipantRequest{Room: "theirs", DestinationRoom: "ours"}, echo) != "failed_precondition" {
			t.Errorf("a move across the sides: %s", api.lastMessage)
		}
		// Phone calls, ingresses and WHEP open rooms as this in-process call does.
		if _, err := c.Nodes["paris"].Node.API().Call(t.Context(), "RoomService/CreateRoom", &livekit.CreateRoomRequest{Name: "theirs"}); status.Code(err) != codes.FailedPrecondition {
			t.Errorf("opening LiveKit's room from within the node: %v", err)
		}

		lk.update(func() { lk.down = true })
		api.do("RoomService/ListRooms", &livekit.ListRoomsRequest{Names: []string{"ours"}}, rooms)
		if api.call("RoomService/ListRooms", new(livekit.ListRoomsRequest), rooms) == "" {
			t.Errorf("half a list: %v", rooms)
		}
		lk.update(func() { lk.down = false })

		c.setCutover("paris", &cutoverpb.Rule{Share: 100})
		time.Sleep(nameReleaseTime)
		if got := c.cutoverStatus("paris").Summary.WaitingFor; !slices.Equal(got, []string{"1 recording to end", "1 dispatch rule to be deleted"}) {
			t.Errorf("waiting for %q", got)
		}
		c.expectSide("paris", "theirs", "livekit") // a caller can open it there at any time
		api.do("Egress/StopEgress", &livekit.StopEgressRequest{EgressId: "EG_mock"}, new(livekit.EgressInfo))
		for _, rule := range rules.Items {
			api.do("SIP/DeleteSIPDispatchRule", &livekit.DeleteSIPDispatchRuleRequest{SipDispatchRuleId: rule.SipDispatchRuleId}, rule)
		}
		time.Sleep(nameReleaseTime)
		api.do("SIP/ListSIPDispatchRule", new(livekit.ListSIPDispatchRuleRequest), rules)
		if s := c.Status("paris").Cutover; !s.GetCanTurnOff() || len(rules.Items) > 0 {
			t.Errorf("summary: %v, rules: %v", s, rules)
		}
	})
}

func TestCutoverSharesWorkers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, lk := startCutover(t, 3, "", "paris")
		c.setCutover("paris", &cutoverpb.Rule{Rooms: []string{"ours"}})
		w := c.worker("paris", "subtitles", false)
		_ = (<-lk.workers).CloseNow() // the node must register the worker again
		ws := <-lk.workers
		defer ws.CloseNow()
		read := func() *livekit.WorkerMessage {
			_, b, err := ws.Read(t.Context())
			check(t, err)
			return decoded(b, new(livekit.WorkerMessage))
		}
		if m := read(); m.GetRegister().GetAgentName() != "subtitles" {
			t.Fatalf("LiveKit has received %v", m)
		}

		c.Join("paris", "ours", "ann")
		c.backend("paris", &auth.Grants{RoomAdmin: true, Room: "ours"}).do("AgentDispatchService/CreateDispatch",
			&livekit.CreateAgentDispatchRequest{Room: "ours", AgentName: "subtitles"}, new(livekit.AgentDispatch))
		w.accept("here")

		job := &livekit.Job{Id: "AJ_mock", Room: &livekit.Room{Name: "theirs"}}
		for _, m := range []*livekit.ServerMessage{
			{Message: &livekit.ServerMessage_Register{Register: new(livekit.RegisterWorkerResponse)}},
			{Message: &livekit.ServerMessage_Availability{Availability: &livekit.AvailabilityRequest{Job: job}}},
			{Message: &livekit.ServerMessage_Assignment{Assignment: &livekit.JobAssignment{Job: job}}},
		} {
			b, _ := proto.Marshal(m)
			check(t, ws.Write(t.Context(), websocket.MessageBinary, b))
		}
		w.accept("there")
		w.send(&livekit.WorkerMessage{Message: &livekit.WorkerMessage_UpdateWorker{UpdateWorker: &livekit.UpdateWorkerStatus{Load: 0.5}}})
		if answer, update := read(), read(); answer.GetAvailability().GetParticipantIdentity() != "there" || update.GetUpdateWorker().GetLoad() != 0.5 {
			t.Errorf("LiveKit has received %v and %v", answer, update)
		}
		if s := c.cutoverStatus("paris"); s.Workers != 1 || s.SharedWorkers != 1 {
			t.Errorf("status: %v", s)
		}

		w = c.worker("paris", "subtitles", false)
		defer (<-lk.workers).CloseNow()
		w.send(&livekit.WorkerMessage{Message: &livekit.WorkerMessage_MigrateJob{MigrateJob: &livekit.MigrateJobRequest{JobIds: []string{job.Id, "AJ_stray"}}}})
		if m := w.read(); m.GetTermination().GetJobId() != "AJ_stray" {
			t.Errorf("a worker that has reconnected receives %v", m)
		}
	})
}

func TestCutoverNeedsTheSettingOnAllNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := startCutover(t, 4, "brest", "paris", "lyon", "brest")
		time.Sleep(3 * time.Second)
		if _, err := c.Nodes["paris"].Node.Admin().SetCutover(t.Context(), &cutoverpb.Rule{Share: 1}); !strings.Contains(fmt.Sprint(err), "brest serves every room") {
			t.Errorf("set: %v", err)
		}
		c.setCutover("paris", new(cutoverpb.Rule))
		if s := c.Status("brest"); s.Cutover != nil || !strings.Contains(fmt.Sprint(s.Problems), "cutover.url") {
			t.Errorf("summary: %v, problems: %v", s.Cutover, s.Problems)
		}
	})
}

// partition cuts a node off from the other nodes, but not from its clients or LiveKit.
func (c *Cluster) partition(node string) (heal func()) {
	each := func(fn func(a, b string)) {
		for other := range c.Nodes {
			if other != node {
				fn("node-"+node, "node-"+other)
			}
		}
	}
	each(c.Net.Cut)
	return func() { each(c.Net.Heal) }
}

// The majority releases and reassigns names while one node keeps its old assignments.
func TestCutoverDuringAPartition(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := startCutover(t, 5, "", "paris", "lyon", "brest")
		leader, others := c.Leader()
		alone := others[0]
		c.setCutover(leader, &cutoverpb.Rule{Rooms: []string{"ours"}})
		ann := c.Join(alone, "ours", "ann")
		c.knock(leader, "running", "")
		c.expectSide(leader, "ended", "livekit")
		time.Sleep(time.Second)

		c.partition(alone)
		c.setCutover(leader, &cutoverpb.Rule{Rooms: []string{"ended", "running"}})
		time.Sleep(nameReleaseTime + time.Minute)
		c.expectSide(leader, "ended", "maille")
		c.expectSide(alone, "ended", "503")
		c.expectSide(alone, "new", "503")
		for _, entry := range []string{leader, alone} {
			c.expectSide(entry, "running", "livekit")
			c.expectSide(entry, "ours", "maille")
		}
		ann.Stays()
	})
}

// Participants come and go through random nodes, in a few rooms whose names are reused, while the share changes, nodes are
// partitioned, LiveKit fails, and finally a node is killed.
func TestCutoverNeverSplitsARoom(t *testing.T) {
	fasttest.OnlyIfFull(t)
	fasttest.RunSeeds(t, "1-8", func(t *testing.T, seed uint64) {
		c, lk := startCutover(t, seed, "", "paris", "lyon", "brest")
		w := &splitWatch{c: c, lk: lk, alive: slices.Sorted(maps.Keys(c.Nodes)), last: make(map[string]string), answers: make(map[string]int)}
		random := rand.New(rand.NewPCG(seed, 0))
		pick := func() string { return w.alive[random.IntN(len(w.alive))] }
		for _, phase := range []struct {
			share uint32
			fault func() (undo func())
		}{
			{50, func() func() { return func() {} }},
			{100, func() func() { return c.partition(pick()) }},
			{0, func() func() {
				lk.update(func() { lk.down = true })
				return func() { lk.update(func() { lk.down = false }) }
			}},
			{0, func() func() { return c.partition(pick()) }},
			{100, func() func() {
				victim := pick()
				c.Kill(victim)
				w.alive = slices.DeleteFunc(w.alive, func(n string) bool { return n == victim })
				return func() {}
			}},
		} {
			c.waitFor(time.Minute, "a new rule", func() bool {
				_, err := c.Nodes[pick()].Node.Admin().SetCutover(t.Context(), &cutoverpb.Rule{Share: phase.share})
				return err == nil
			})
			undo := phase.fault()
			for range 150 {
				if random.IntN(8) == 0 {
					entry, room, stay := pick(), fmt.Sprint("room-", random.IntN(16)), time.Duration(random.IntN(40))*time.Second
					w.visits.Go(func() { w.visit(entry, room, stay) })
				}
				time.Sleep(time.Second)
				w.check()
			}
			undo()
		}
		w.visits.Wait()
		if t.Logf("answers: %v, names that changed sides: %d", w.answers, w.changes); w.changes == 0 || w.answers["503"] == 0 {
			t.Error("the run has reassigned no name, or has never been in doubt")
		}
	})
}

// splitWatch visits rooms, and compares what the nodes serve with what LiveKit has.
type splitWatch struct {
	c      *Cluster
	lk     *mockLiveKit
	alive  []string
	visits sync.WaitGroup

	mu      sync.Mutex        // guards the fields below
	last    map[string]string // the side that last answered, by room
	answers map[string]int
	changes int
}

func (w *splitWatch) visit(entry, room string, stay time.Duration) {
	who, ws, _ := w.c.knock(entry, room, "")
	w.mu.Lock()
	if w.answers[who]++; who == "livekit" || who == "maille" {
		if w.last[room] != "" && w.last[room] != who {
			w.changes++
		}
		w.last[room] = who
	}
	w.mu.Unlock()
	switch who {
	case "livekit":
		time.Sleep(stay)
		_ = ws.CloseNow()
	case "maille":
		if w.lk.has(room) {
			w.c.t.Errorf("%s has admitted a participant to LiveKit's room %s", entry, room)
		}
		token := w.c.Token(defaultClaims(fmt.Sprint("guest-", w.c.hosts.Load()), room))
		if p, err := w.c.Connect(entry, client.Options{Token: token}, ""); err == nil {
			time.Sleep(stay)
			_ = p.Close()
		}
	}
}

func (w *splitWatch) check() {
	for _, node := range w.alive {
		s, err := w.c.Nodes[node].Node.Admin().Status(w.c.t.Context(), &adminpb.StatusRequest{LocalOnly: true})
		check(w.c.t, err)
		for _, room := range s.Rooms {
			if w.lk.has(room.Name) {
				w.c.t.Errorf("room %s is on LiveKit and on %s", room.Name, node)
			}
		}
	}
}
