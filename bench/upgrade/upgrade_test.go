package upgrade

import (
	"flag"
	"fmt"
	"net/http/httptest"
	"os/exec"
	"slices"
	"testing"
	"time"

	"maille/proto/livekit"
)

var (
	olderBinary = flag.String("older", "", "absolute path of a released maille binary")
	newerBinary = flag.String("newer", "", "absolute path of the maille binary to upgrade to")
)

// scenario is a cluster with a meeting, a phone call, recordings and queued webhooks.
type scenario struct {
	t        *testing.T
	nodes    []*node
	speaker  *speaker
	phone    *phone
	webhooks *receiver
	// The first recording runs throughout. Each of the others runs across one restart.
	recordings []*recording
	data
}

func TestRollingUpgrade(t *testing.T) {
	if *olderBinary == "" || *newerBinary == "" {
		t.Skip("needs -older and -newer; run make upgrade-test")
	}
	if _, err := exec.LookPath("ffmpeg"); err != nil {
		t.Fatalf("ffmpeg is needed to check the recordings: %v", err)
	}
	older, newer := release{name: "older", binary: *olderBinary}, release{name: "newer", binary: *newerBinary}
	s := startScenario(t, older)

	t.Log("upgrading")
	s.roll(newer)
	t.Log("rolling back")
	s.roll(older)
	t.Log("upgrading again")
	s.roll(newer)
	s.endMeeting()

	t.Log("stopping all nodes")
	stop(t, s.nodes...)
	for _, n := range s.nodes {
		n.start(newer)
	}
	s.check()
	s.checkFiles()
	s.webhooks.open()
	eventually(t, s.webhooks.complete)
	t.Log(s.webhooks)
	t.Logf("%d changes of keys, rules and removed participants; the call was transferred %d times", s.changes, s.phone.transfers.Load())
}

// newScenario prepares the nodes' directories.
func newScenario(t *testing.T, r release) *scenario {
	s := &scenario{t: t, webhooks: newReceiver(), data: data{
		rules: make(map[string]string), admitted: make(map[string]string), rejected: make(map[string]string),
	}}
	server := httptest.NewServer(s.webhooks)
	t.Cleanup(server.Close)
	s.nodes = newNodes(t, r, server.URL)
	return s
}

// startAndFill starts the nodes, and creates a trunk, a rule and a key.
func (s *scenario) startAndFill(r release) {
	t := s.t
	for _, n := range s.nodes {
		n.start(r)
	}
	for _, n := range s.nodes {
		eventually(t, n.restartSafe)
	}
	first, trunk := s.nodes[0], new(livekit.SIPInboundTrunkInfo)
	must(t, first.call("SIP/CreateSIPInboundTrunk", &livekit.CreateSIPInboundTrunkRequest{Trunk: &livekit.SIPInboundTrunkInfo{
		AllowedAddresses: []string{phoneIP}, Numbers: []string{calledNumber},
	}}, trunk))
	s.trunk = trunk.SipTrunkId
	s.createRule(first, callerNumber, "")
	s.addKey(first)
}

func startScenario(t *testing.T, r release) *scenario {
	s := newScenario(t, r)
	s.startAndFill(r)
	first := s.nodes[0]
	s.speaker, s.phone = startSpeaker(t, s.nodes), startPhone(t, first)
	s.webhooks.expect(roomName, "room_started")
	s.webhooks.expect(speakerName, "participant_joined", "track_published")
	s.startRecording(first)
	for _, n := range s.nodes {
		s.change(n)
		s.check()
	}
	return s
}

// roll restarts one node at a time with a release. After each restart it makes changes through that node and through
// the next, which still runs the previous release.
func (s *scenario) roll(to release) {
	for i, n := range s.nodes {
		next := s.nodes[(i+1)%len(s.nodes)]
		// The recording starts on the node that is about to stop, and the restarted node orders its end.
		short := s.startRecording(n)
		s.check()
		began := time.Now()
		stop(s.t, n)
		n.start(to)
		short.restarts++
		s.recordings[0].restarts++
		s.check()
		s.t.Logf("%v is back after %.0f s", n, time.Since(began).Seconds())
		short.stop(s.t, n)
		for _, via := range []*node{n, next} {
			s.change(via)
			s.check()
		}
	}
}

// check waits until every node is healthy and knows all data, and until the meeting is intact.
func (s *scenario) check() {
	s.t.Helper()
	for _, n := range s.nodes {
		eventually(s.t, n.restartSafe)
		eventually(s.t, func() error { return s.data.check(n) })
		for _, r := range s.recordings {
			eventually(s.t, func() error {
				_, err := r.check(n)
				return err
			})
		}
	}
	if s.speaker != nil {
		packets := s.phone.received.Load()
		eventually(s.t, func() error { return s.checkMeeting(packets) })
	}
	if s.t.Failed() { // the speaker or the phone was disconnected
		s.t.FailNow()
	}
}

// checkMeeting returns an error unless the speaker still has its first session, and the caller is in the room and has
// received more than the given number of packets.
func (s *scenario) checkMeeting(packets int64) error {
	list := new(livekit.ListParticipantsResponse)
	if err := s.nodes[0].call("RoomService/ListParticipants", &livekit.ListParticipantsRequest{Room: roomName}, list); err != nil {
		return err
	}
	sid := s.speaker.client.Load().Join().Participant.Sid
	all := slices.DeleteFunc(list.Participants, func(p *livekit.ParticipantInfo) bool { return p.Kind == livekit.ParticipantInfo_EGRESS })
	if len(all) != 2 || !slices.ContainsFunc(all, func(p *livekit.ParticipantInfo) bool { return p.Sid == sid }) ||
		!slices.ContainsFunc(all, func(p *livekit.ParticipantInfo) bool { return p.Kind == livekit.ParticipantInfo_SIP }) {
		return fmt.Errorf("the participants are %v, want %s and the caller", all, sid)
	}
	if s.phone.received.Load() <= packets {
		return fmt.Errorf("the caller has received no audio after %d packets", packets)
	}
	return nil
}

func (s *scenario) endMeeting() {
	s.recordings[0].stop(s.t, s.nodes[0])
	s.check()
	s.phone.hangUp()
	s.speaker.leave()
	s.speaker = nil
	s.webhooks.expect(speakerName, "participant_left")
}
