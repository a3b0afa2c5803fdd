// Package polls has the quick polls and the formal votes of a meeting. Unlike the hosts' other decisions, they need a
// quorum.
//
// # Life of a vote
//
//  1. draft.go: a host prepares it. open.go fixes its audience and its roll, which package council draws from the list
//     of members, or electorate.go from the chair's choice.
//  2. ballot.go: each ballot is one entry in the store, under the key of its voter, so there cannot be two.
//  3. count.go: closing takes two commits. The first ends the voting, and the second has the count of all ballots that
//     precede the first in Raft's log. A ballot is only acknowledged once it is known to be among them. Instead of
//     the count, the second commit can have a cancellation.
//  4. audience.go says who may see the result, view.go shows it, and report.go writes the record of decisions.
//
// # Secrecy
//
// Raft's log says who voted, when and on which node, so it must not say how. A secret ballot is therefore encrypted
// with a key that never enters the store (keys.go). The count publishes the ballots in the order of their receipts, and
// every node then deletes the key.
//
// # Audience
//
// Those outside a vote's audience learn nothing of it, except that their page is asked to read the polls again. After a
// recess in which the room has closed, a co-host sees a vote of the members from that sitting if they were present or a
// co-host when it ended, or if anyone with the link could enter then. A poll only opens with the wording that the chair
// saw.
//
// # After a takeover
//
// A count is conditional. Both of its commits are part of one transaction, which Raft refuses if another node has
// changed the meeting's polls since this one read them. A counter that resumes late therefore finds the vote closed,
// and changes nothing. The lease only avoids duplicate work.
package polls

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"maille/node/cluster"
	"maille/node/meet/council"
	"maille/node/meet/directory"
	"maille/node/meet/webapi"
	"maille/node/store"
	"maille/proto/livekit"
	meetpb "maille/proto/meet"
	"maille/relay/fault"
)

const day = 24 * time.Hour

// Answers to quick polls have their own table, so that large audiences cannot prevent a formal vote.
var (
	// pollKind is keyed by the meeting and an ID that the host's page chooses, which makes its retries harmless.
	pollKind = store.Kind{
		Name: "polls and votes", Prefix: "meet/poll/", MaxEntries: 200_000, MaxBytes: 128 << 20, Life: day,
		Advice: "lower meetings.recording_retention_days",
	}
	ballotKind = store.Kind{
		Name: "ballots", Prefix: "meet/ballot/", MaxEntries: 300_000, MaxBytes: 96 << 20, Life: ballotLife,
	}
	answerKind = store.Kind{
		Name: "answers to polls", Prefix: "meet/answer/", MaxEntries: 300_000, MaxBytes: 64 << 20, Life: ballotLife,
	}
	countingKind = store.LeaseKind{
		Kind: store.Kind{
			Name: "vote counters", Prefix: "meet/counter/", MaxEntries: 10, MaxBytes: 1 << 20, Life: 10 * time.Minute,
		},
		Guard:         "vote-counter",
		HolderTimeout: 2 * time.Second,
		Takeover:      cluster.Takeover{Stagger: 2 * time.Second, MaxTurn: 4},
		Candidates:    (*cluster.Cluster).Nodes,
	}
)

// The spaces of the store's locks, which are persisted.
const pollSpace, ballotSpace = "polls", "ballots"

// unfinished labels the polls that are open or closing.
const unfinished = "unfinished"

var (
	errNoPoll    = webapi.Fail(http.StatusNotFound, "no_poll", "this poll was deleted or has expired")
	errClosed    = webapi.Fail(http.StatusConflict, "poll_closed", "the vote is closed; this ballot was not accepted")
	errCancelled = webapi.Fail(http.StatusConflict, "poll_cancelled", "the vote was cancelled, and no ballot counts")
	errRunning   = webapi.Fail(http.StatusConflict, "poll_running", "a poll or a vote is open; close it first")
)

type (
	pollRow     = store.Row[*meetpb.Poll]
	ballotTable = store.Table[*meetpb.Ballot]
)

// Options holds what the package needs from the node.
type Options struct {
	Log     *slog.Logger
	Faults  *fault.Monitor
	Cluster *cluster.Cluster
	Store   *store.Store
	// Quorum reports whether Raft can commit.
	Quorum func() bool
	// DataDir holds the keys of secret votes.
	DataDir string
	// DraftLife and ResultLife are how long a poll is kept before it opens, and after it has closed.
	DraftLife, ResultLife time.Duration
}

// Service is safe for concurrent use.
type Service struct {
	api              *webapi.Router
	opts             Options
	rooms            webapi.Rooms
	councils         *council.Service
	polls            *store.Table[*meetpb.Poll]
	ballots, answers *ballotTable
	keys             *keyring
	counting         *store.Lease
	agendas          agendaCache
}

// New declares the tables. Every node needs a Service, because it may have to hold a key or serve a caller.
func New(rt *webapi.Router, rooms webapi.Rooms, councils *council.Service, o Options) *Service {
	st := o.Store
	s := &Service{
		api: rt, opts: o, rooms: rooms, councils: councils, keys: openKeyring(rt, o.Cluster, o.DataDir),
		polls:    store.NewTable(st, pollKind, labelsOf),
		ballots:  store.NewTable[*meetpb.Ballot](st, ballotKind, nil),
		answers:  store.NewTable[*meetpb.Ballot](st, answerKind, nil),
		counting: store.NewLeases(st, countingKind).For("all"),
	}
	s.polls.Watch(func(key string) {
		id, _, _ := strings.Cut(key, "/")
		s.agendas.forget(id)
	})
	return s
}

func labelsOf(p *meetpb.Poll) []string {
	labels := []string{meetingLabel(p.Meeting), shardLabel(p.Meeting)}
	if isRunning(p) {
		labels = append(labels, unfinished)
	}
	for _, v := range entriesOf(p) {
		if v.User != "" {
			labels = append(labels, userLabel(v.User))
		}
		for _, address := range []string{v.Address, v.ProxyAddress} {
			if address != "" {
				labels = append(labels, addressLabel(address))
			}
		}
	}
	slices.Sort(labels)
	return slices.Compact(labels)
}

func meetingLabel(id string) string      { return "meeting " + id }
func shardLabel(id string) string        { return "shard " + directory.ShardOf(id) }
func userLabel(user string) string       { return "user " + user }
func addressLabel(address string) string { return "address " + address }

// entriesOf returns the voters of a poll, and the members who have no ballot.
func entriesOf(p *meetpb.Poll) []*meetpb.Voter {
	return slices.Concat(p.Roll, p.Absent, p.NotTakingPart)
}

func isRunning(p *meetpb.Poll) bool {
	return p.State == meetpb.Poll_OPEN || p.State == meetpb.Poll_CLOSING
}

// Serve registers the routes.
func (s *Service) Serve() {
	s.api.Meeting("GET /polls", s.list)
	s.api.Meeting("POST /polls", s.create)
	s.api.Meeting("GET /polls/{item}", s.show)
	s.api.Meeting("DELETE /polls/{item}", s.remove)
	s.api.Meeting("POST /polls/{item}/open", s.open)
	s.api.Meeting("POST /polls/{item}/close", s.close)
	s.api.Meeting("POST /polls/{item}/cancel", s.cancel)
	s.api.Meeting("POST /polls/{item}/record", s.recordBallots)
	s.api.Meeting("POST /polls/{item}/ballot", s.castBallot)
	s.api.Meeting("GET /voters", s.listVoters)
	s.api.Meeting("GET /poll-report", s.report)
}

// Start runs the background work until ctx is done.
func (s *Service) Start(ctx context.Context, wg *sync.WaitGroup) {
	s.opts.Faults.Loop(ctx, wg, "ballot keys", func() { s.discardKeys(ctx) })
	s.opts.Faults.Loop(ctx, wg, "vote counting", func() {
		s.counting.Keep(ctx, store.Job{
			Name: "vote counting", Run: s.finishAbandoned,
			Willing: func() bool { return s.polls.Count(unfinished) > 0 },
		})
	})
}

// keyOf returns the key of the poll that a route names.
func keyOf(c *webapi.Call) string { return c.Meeting.Id + "/" + c.R.PathValue("item") }

// ballotsOf returns the table of a poll's ballots, and the prefix of their keys.
func (s *Service) ballotsOf(row pollRow) (_ *ballotTable, prefix string) {
	prefix = fmt.Sprintf("%s/%d/", row.ID, row.Value.OpenedMs) // a later poll may have the same ID
	if row.Value.Kind == meetpb.Poll_QUICK {
		return s.answers, prefix
	}
	return s.ballots, prefix
}

// change runs fn as the only transaction on a meeting's polls.
func (s *Service) change(ctx context.Context, meeting string, fn func(*store.Tx) error) error {
	_, err := store.Transact(ctx, s.opts.Store, func(tx *store.Tx) (none struct{}, _ error) {
		if err := tx.Lock(ctx, pollSpace, meeting); err != nil {
			return none, err
		}
		return none, fn(tx)
	})
	return err
}

func (s *Service) commit(ctx context.Context, tx *store.Tx, row pollRow) error {
	life := s.opts.DraftLife
	switch row.Value.State {
	case meetpb.Poll_OPEN, meetpb.Poll_CLOSING:
		life = ballotLife - s.api.Now().Sub(time.UnixMilli(row.Value.OpenedMs)) // it must not outlast its ballots
	case meetpb.Poll_CLOSED:
		life = s.opts.ResultLife - s.api.Now().Sub(time.UnixMilli(row.Value.ClosedMs))
	}
	return s.polls.CommitInFor(ctx, tx, row.ID, row.Value, life)
}

// announce cannot fail, because pages also read the polls regularly.
func (s *Service) announce(ctx context.Context, meeting string) {
	_ = s.rooms.Send(ctx, s.api.RoomsOf(meeting), livekit.PollsTopic, struct{}{})
}
