package placement

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"maille/placement/consensus"
	"maille/placement/state"
	meshpb "maille/proto/mesh"
)

// emptyLog is the log of a new cluster, or of one in store format 1.
type emptyLog struct{ *fakeLog }

func newEmptyLog(self, leader string) emptyLog {
	log := newFakeLog(self, leader)
	log.st = state.New()
	return emptyLog{log}
}

func (emptyLog) Servers() []consensus.Server {
	return []consensus.Server{{Name: "p1", Voter: true}, {Name: "down"}}
}

func writeRule() *meshpb.Command {
	write := &meshpb.WriteEntries{Entries: []*meshpb.Entry{{Key: "rule", Version: 1}}}
	return &meshpb.Command{Body: &meshpb.Command_WriteEntries{WriteEntries: write}}
}

func TestFirstCommandSetsTheFormat(t *testing.T) {
	log := newEmptyLog("p1", "p1")
	s := newService(t, "p1", log.fakeLog, &fakeForwarder{})
	s.log = log
	for range 2 {
		if _, err := s.Submit(t.Context(), writeRule()); err != nil {
			t.Fatal(err)
		}
	}
	if st := log.State(); log.applies != 3 || !st.Imports("p1") || !st.Imports("down") {
		t.Errorf("%d commands, and the importers are incomplete", log.applies)
	}
}

// releasedLeader answers like v1.4.0 while a member is down, when it never leaves store format 1 by itself.
type releasedLeader struct {
	Forwarder
	log emptyLog
}

func (l releasedLeader) Status(context.Context, string, *meshpb.StatusRequest) (*meshpb.StatusResponse, error) {
	return &meshpb.StatusResponse{Servers: []*meshpb.Server{{Node: "l1"}, {Node: "p1"}, {Node: "down"}}}, nil
}

func (l releasedLeader) Submit(ctx context.Context, _ string, r *meshpb.SubmitRequest) (*meshpb.SubmitResponse, error) {
	if r.Command.GetWriteEntries() != nil && l.log.State().Format() < 2 {
		return nil, FromStatus(Status(&Error{Kind: meshpb.Error_INVALID, Message: "the cluster still uses store format 1"}))
	}
	res, err := l.log.Apply(ctx, r.Command)
	return &meshpb.SubmitResponse{Result: res}, err
}

func TestFollowerMovesAReleasedLeaderToTheFormat(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := newEmptyLog("p1", "l1")
		s := newService(t, "p1", log.fakeLog, nil)
		s.cfg.Forward = releasedLeader{log: log}
		time.AfterFunc(time.Second, func() { _ = s.requestFormat(t.Context(), "l1") })
		if _, err := s.Submit(t.Context(), writeRule()); err != nil {
			t.Errorf("a write just before the request: %v", err)
		}
		if st := log.State(); st.Entry("rule") == nil || !st.Imports("l1") || !st.Imports("down") {
			t.Error("the entry or an importer is missing")
		}
	})
}

func TestImportOfAnUnknownNodeEnds(t *testing.T) {
	st, _ := state.Apply(state.New(), formatCommand([]*meshpb.Server{{Node: "server"}, {Node: "recorded"}, {Node: "gone"}}))
	st, _ = state.Apply(st, &meshpb.Command{Body: &meshpb.Command_SetNode{SetNode: &meshpb.SetNode{Node: "recorded", Incarnation: "1", Region: "r"}}})
	for _, cmd := range importerCommands(st, []string{"server"}) {
		st, _ = state.Apply(st, cmd)
	}
	if got := st.Importers(); !slices.Equal(got, []string{"server", "recorded"}) {
		t.Errorf("the importers are %v", got)
	}
}
