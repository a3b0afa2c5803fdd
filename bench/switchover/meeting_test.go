package switchover

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"
	"google.golang.org/protobuf/proto"

	"maille/bench/load/client"
	"maille/proto/livekit"
)

// meeting is one life of a room. One goroutine runs it.
type meeting struct {
	*scenario
	number int
	room   string
	random *rand.Rand
	// lasting keeps the meeting open until the last phase.
	lasting bool
	// previous is the last meeting in a room of this name, if any.
	previous      *meeting
	opened, ended chan struct{}

	participants []*participant
	joins        int
	side         side
	// The room was placed in one of the phases from firstPhase to lastPhase.
	firstPhase, lastPhase int
	checked               time.Time // when the signalling connections were last known to be open
}

// run starts the meeting with two participants who join concurrently, so that two nodes race to place the room.
func (m *meeting) run(ctx context.Context) error {
	if m.previous != nil {
		<-m.previous.ended
	}
	defer m.leave()
	m.firstPhase, m.checked = int(m.phase.Load()), time.Now()
	if m.random.IntN(4) == 0 {
		if err := m.call(ctx, "CreateRoom", &livekit.CreateRoomRequest{Name: m.room}, new(livekit.Room)); err != nil {
			return err
		}
	}
	if err := m.admit(ctx, 2, false); err != nil {
		return err
	}
	m.lastPhase = int(m.nextPhase.Load())
	close(m.opened)
	return m.hold(ctx)
}

// hold exchanges media, and tries a late join, a resume or DeleteRoom.
func (m *meeting) hold(ctx context.Context) error {
	if m.lasting {
		if err := m.outlastPhases(ctx); err != nil {
			return err
		}
	}
	if err := m.wait(ctx, time.Duration(m.random.Int64N(int64(longestPause)))); err != nil {
		return err
	}
	var err error
	switch m.random.IntN(3) {
	case 0:
		err = m.admit(ctx, 1, false)
	case 1:
		err = m.resume(ctx)
	default:
		err = m.check(ctx)
	}
	if err != nil {
		return err
	}
	if err := m.checkAPI(ctx); err != nil {
		return err
	}
	if m.random.IntN(4) == 0 {
		return m.delete(ctx)
	}
	return nil
}

// longestPause limits the random time for which a meeting only exchanges media.
const longestPause = 3 * time.Second

// outlastPhases has a listener visit the meeting in each phase, and returns in the last.
func (m *meeting) outlastPhases(ctx context.Context) error {
	for seen := int32(m.firstPhase); int(seen) < len(phases)-1; {
		if err := m.wait(ctx, pollInterval); err != nil {
			return err
		}
		if now := m.phase.Load(); now != seen {
			seen = now
			if err := m.admit(ctx, 1, true); err != nil {
				return err
			}
			_ = m.participants[2].client.Close()
			m.participants = m.participants[:2]
		}
	}
	return nil
}

// resume moves a signalling connection to another node, as a change of network does.
func (m *meeting) resume(ctx context.Context) error {
	if err := m.reconnect(ctx); err != nil {
		return err
	}
	if err := m.participants[0].resume(ctx); err != nil {
		return err
	}
	return m.check(ctx)
}

// admit adds n participants concurrently, and waits for their media.
func (m *meeting) admit(ctx context.Context, n int, listens bool) error {
	var joins errgroup.Group
	for range n {
		m.joins++
		p := &participant{
			scenario: m.scenario, room: m.room, identity: fmt.Sprintf("guest-%d-%d", m.number, m.joins),
			listens: listens, single: m.random.IntN(2) == 0, random: rand.New(rand.NewPCG(m.random.Uint64(), 0)),
		}
		m.participants = append(m.participants, p)
		joins.Go(func() error { return p.join(ctx) })
	}
	if err := joins.Wait(); err != nil {
		return err
	}
	m.side = cmp.Or(m.side, m.participants[0].side())
	if err := m.reconnect(ctx); err != nil {
		return err
	}
	return m.check(ctx)
}

// reconnect restores the signalling connections that the kill has closed, and checks that everyone is on one side.
func (m *meeting) reconnect(ctx context.Context) error {
	now := time.Now()
	for _, p := range m.participants {
		if err := p.reconnect(ctx, m.checked); err != nil {
			return err
		}
		if p.side() != m.side {
			return fmt.Errorf("the room is split: it started on %s, and %s is on %s", m.side, p.identity, p.side())
		}
	}
	m.checked = now
	return nil
}

func (m *meeting) wait(ctx context.Context, d time.Duration) error {
	for deadline := time.Now().Add(d); time.Now().Before(deadline); time.Sleep(pollInterval) {
		if err := cmp.Or(ctx.Err(), m.reconnect(ctx)); err != nil {
			return err
		}
	}
	return nil
}

// check waits until every participant has received new audio and video from every other.
func (m *meeting) check(ctx context.Context) error {
	type subscription struct {
		client *client.Client
		track  string
	}
	initial := make(map[subscription]uint64)
	for deadline := time.Now().Add(stepTimeout); ; {
		var missing []string
		for _, to := range m.participants {
			for _, from := range m.participants {
				for _, track := range from.tracks {
					s, packets := subscription{to.client, track}, to.received(track)
					if _, ok := initial[s]; !ok {
						initial[s] = packets
					}
					if to != from && packets == initial[s] {
						missing = append(missing, fmt.Sprintf("%s receives nothing of %s's %s after %d packets", to.identity, from.identity, track, packets))
					}
				}
			}
		}
		if len(missing) == 0 {
			return nil
		}
		if time.Now().After(deadline) {
			return fmt.Errorf("on %s, %s", m.side, strings.Join(missing, ", "))
		}
		if err := m.wait(ctx, pollInterval); err != nil {
			return err
		}
	}
}

// checkAPI checks that a write through the URL reaches the participants, and that a read finds their sessions.
func (m *meeting) checkAPI(ctx context.Context) error {
	metadata := fmt.Sprint("meeting ", m.number)
	if err := m.call(ctx, "UpdateRoomMetadata", &livekit.UpdateRoomMetadataRequest{Room: m.room, Metadata: metadata}, new(livekit.Room)); err != nil {
		return err
	}
	return eventually(ctx, func() error {
		if err := m.reconnect(ctx); err != nil {
			return err
		}
		list := new(livekit.ListParticipantsResponse)
		if err := m.call(ctx, "ListParticipants", &livekit.ListParticipantsRequest{Room: m.room}, list); err != nil {
			return err
		}
		for _, p := range m.participants {
			sid := p.client.Join().Participant.Sid
			if !slices.ContainsFunc(list.Participants, func(info *livekit.ParticipantInfo) bool { return info.Sid == sid }) {
				return fmt.Errorf("ListParticipants lacks the session of %s on %s", p.identity, m.side)
			}
			if got := p.metadata.Load(); got != metadata {
				return fmt.Errorf("%s on %s has the room metadata %q instead of %q", p.identity, m.side, got, metadata)
			}
		}
		return nil
	})
}

// delete checks that DeleteRoom through the URL disconnects the participants.
func (m *meeting) delete(ctx context.Context) error {
	started := time.Now()
	err := m.call(ctx, "DeleteRoom", &livekit.DeleteRoomRequest{Room: m.room}, new(livekit.DeleteRoomResponse))
	if m.url.disturbed(started) {
		return nil // a retry may find the room deleted, and a participant of the killed node hears nothing
	}
	if err != nil {
		return err
	}
	for _, p := range m.participants {
		select {
		case <-p.client.Left():
		case <-time.After(stepTimeout):
			return fmt.Errorf("%s is still on %s after DeleteRoom", p.identity, m.side)
		}
	}
	return nil
}

func (m *meeting) call(ctx context.Context, method string, request, response proto.Message) error {
	return m.url.do(ctx, m.random, func(addr string) error { return call(ctx, addr, method, m.room, request, response) })
}

// leave disconnects the participants.
func (m *meeting) leave() {
	for _, p := range m.participants {
		if p.client != nil {
			_ = p.client.Close()
		}
	}
}
