package lifecycle

import (
	"context"
	"log/slog"
	"strconv"
	"sync"
	"time"

	"google.golang.org/protobuf/types/known/wrapperspb"

	"maille/node/cluster"
	"maille/node/feature"
	"maille/node/room/events"
	"maille/node/store"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
	"maille/relay/fault"
)

const (
	// noteLife must outlast a partition and the rest of a corrected session.
	noteLife = 24 * time.Hour
	// maxNotes allows two timeouts per second, all day. A note takes about 40 bytes.
	maxNotes = 200_000
	// queryTimeout allows for a ping, and then the call.
	queryTimeout = 2 * cluster.ReachTimeout
)

// noteKind holds the author of each events.Note, by sid and number. Every number has its own entry, so that the order
// of two writes does not matter.
var noteKind = store.Kind{Name: "presumed departures", Prefix: "departure/", MaxEntries: maxNotes, MaxBytes: 16 << 20, Life: noteLife}

// queryMethod asks a node about sessions.
const queryMethod = cluster.Method[*meshpb.SessionQuery, *meshpb.SessionAnswer]("QuerySessions")

// sessionNode implements events.Node.
type sessionNode struct {
	*cluster.Cluster
	*feature.Events
	notes *store.Table[*wrapperspb.StringValue]
	disk  *disk
	log   *slog.Logger
}

func newSessionNode(cfg Config, d *disk) sessionNode {
	return sessionNode{cfg.Cluster, cfg.Events, store.NewTable[*wrapperspb.StringValue](cfg.Store, noteKind, nil), d, cfg.Log}
}

func (n sessionNode) Responsive(node string) bool { return n.Health(node).Responsive() }

func (n sessionNode) Save(sid string, e *livekit.WebhookEvent) { n.disk.save(sessionPrefix+sid, e) }

func (n sessionNode) Note(sid string) (last events.Note) {
	for _, row := range n.notes.List(sid + "/") {
		if number, _ := strconv.Atoi(row.ID[len(sid)+1:]); number > last.Number {
			last = events.Note{Number: number, Author: row.Value.Value}
		}
	}
	return last
}

func (n sessionNode) AddNote(sid string, note events.Note) {
	if err := n.notes.Put(sid+"/"+strconv.Itoa(note.Number), wrapperspb.String(note.Author)); err != nil {
		n.log.Warn("failed to store a departure; its webhook cannot be corrected if it is wrong", "sid", sid, "err", err)
	}
}

func (s *Service) answer(_ context.Context, _ cluster.Scope, q *meshpb.SessionQuery) (*meshpb.SessionAnswer, error) {
	return s.sessions.Answer(q.Sids), nil
}

// resolve sends a query to the other nodes, and passes their answers to the Log.
func (s *Service) resolve(q events.Query) {
	ctx, cancel := context.WithTimeout(s.ctx, queryTimeout)
	defer cancel()
	c, nodes := s.cfg.Cluster, q.Owners
	if q.All {
		nodes = c.Peers()
	}
	var (
		wg      sync.WaitGroup
		mu      sync.Mutex // guards answers
		answers = make(map[string]*meshpb.SessionAnswer)
	)
	for _, node := range nodes {
		s.cfg.Faults.Unit(fault.Service, nil, "peer", node).Go(&wg, func() {
			a, err := queryMethod.Call(ctx, c, node, cluster.Scope{}, &meshpb.SessionQuery{Sids: q.Sids})
			if err == nil {
				mu.Lock()
				defer mu.Unlock()
				answers[node] = a
			}
		})
	}
	if wg.Wait(); s.ctx.Err() != nil {
		return
	}
	complete := s.cfg.Raft.Quorum() // otherwise the list of nodes may be incomplete
	for n := range s.cfg.Raft.State().Nodes() {
		_, answered := answers[n.Name]
		complete = complete && (answered || n.Name == c.Self() || n.State == meshpb.NodeState_NODE_STATE_LEFT)
	}
	s.sessions.Resolve(q, answers, complete)
}
