package egress

import (
	"context"
	"os"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/node/egress/compose"
	"maille/placement/state"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

const (
	// heartbeatInterval is how often a recording node publishes its state. A node is considered failed when this node
	// has no link to it and has seen no heartbeat for heartbeatTimeout. The link alone is not enough, because other
	// nodes may still reach it and relay its heartbeats.
	heartbeatInterval = time.Second
	heartbeatTimeout  = 2 * time.Second
	// takeoverStagger is the additional time that each takeover candidate waits after the one ranked before it.
	takeoverStagger = 4 * time.Second
	watchInterval   = 250 * time.Millisecond
	// replicationTimeout is how long a node waits for Raft to replicate a recording's room before it treats the room as
	// closed. A restarted node receives recordings over its links immediately, but rooms only once Raft has a leader.
	replicationTimeout = time.Minute
)

// heartbeat tracks the latest heartbeat of a recording, this node's takeover rank, and the time at which that rank last
// changed.
type heartbeat struct {
	ns    int64 // by the recording node's clock
	at    time.Time
	rank  int
	since time.Time
}

// watch takes over recordings whose node has failed.
func (s *Service) watch(ctx context.Context) {
	tick := time.NewTicker(watchInterval)
	defer tick.Stop()
	beats := make(map[string]heartbeat) // by egress id
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		now := s.cfg.Node.Now()
		active := make(map[string]bool)
		var takeovers sync.WaitGroup // takeovers run concurrently, as each may block on storage
		for _, r := range s.cfg.Shared.List(recordingPrefix) {
			rec, info := s.decode(r.Value)
			if rec == nil || ended(info) || s.job(info.EgressId) != nil {
				continue
			}
			active[info.EgressId] = true
			last, ok := beats[info.EgressId]
			if !ok || last.ns != rec.BeatNs {
				last.ns, last.at = rec.BeatNs, now
			}
			rank := -1
			if s.cfg.Node.Epoch() >= rec.RoomEpoch || now.Sub(last.at) >= replicationTimeout {
				rank = s.takeoverRank(rec, info)
			}
			if !ok || last.rank != rank { // keeps candidates staggered long after the failure
				last.rank, last.since = rank, now
			}
			beats[info.EgressId] = last
			wait := time.Duration(last.rank) * takeoverStagger
			if last.rank >= 0 && now.Sub(last.at) >= s.takeoverDelay(rec)+wait && now.Sub(last.since) >= wait {
				takeovers.Go(func() { s.takeOver(ctx, rec, info) })
			}
		}
		takeovers.Wait()
		for id := range beats {
			if !active[id] {
				delete(beats, id)
			}
		}
	}
}

// takeoverDelay returns how long a recording may go without a heartbeat before it is taken over.
func (s *Service) takeoverDelay(rec *meshpb.Recording) time.Duration {
	if rec.Node == "" { // the node has handed the recording over
		return 0
	}
	return heartbeatTimeout
}

// takeoverRank returns how many nodes are ahead of this one in line to take over a recording, or -1 if this node is not
// a candidate.
func (s *Service) takeoverRank(rec *meshpb.Recording, info *livekit.EgressInfo) int {
	self := s.cfg.Node.Self()
	if rec.Node != self && s.cfg.Node.Linked(rec.Node) {
		return -1
	}
	hasEnded := !s.endTime(rec, info).IsZero()
	if hasEnded && !s.lost(rec) {
		switch onlyOn(rec, currentFile(rec, info)) { // an ended recording waits for the node with its chunks
		case "":
		case self:
			return 0
		default:
			return -1
		}
	}
	nodes := append(s.cfg.Node.Peers(), self)
	if !hasEnded {
		serving := state.ServingNodes(s.cfg.Node.Room(info.RoomName))
		nodes = slices.DeleteFunc(nodes, func(n string) bool { return !slices.Contains(serving, n) })
	}
	slices.Sort(nodes)
	return slices.Index(nodes, self)
}

// endTime returns when the recording of a failed node ended, or the zero time if it should continue.
func (s *Service) endTime(rec *meshpb.Recording, info *livekit.EgressInfo) time.Time {
	room := s.cfg.Node.Room(info.RoomName)
	switch o := s.lastCommand(info.EgressId); {
	case info.EndedAt > 0:
		return time.Unix(0, info.EndedAt)
	case o.GetStop():
		return time.Unix(0, min(o.AtNs, rec.BeatNs))
	case room == nil || room.Epoch != rec.RoomEpoch:
		return time.Unix(0, rec.BeatNs)
	}
	return time.Time{}
}

// lost reports whether a recording's node has been down for longer than the chunk retention period.
func (s *Service) lost(rec *meshpb.Recording) bool {
	return s.cfg.Node.Now().Sub(time.Unix(0, rec.BeatNs)) > chunkRetention
}

// currentFile returns the index in info.FileResults of the file being recorded. The entry does not exist until the
// first media arrives.
func currentFile(rec *meshpb.Recording, info *livekit.EgressInfo) int {
	if rec.OriginNs == 0 {
		return len(info.FileResults)
	}
	return max(len(info.FileResults)-1, 0)
}

// onlyOn returns the node whose disk holds the only copy of some of a file's chunks, or "" if there is no such node.
func onlyOn(rec *meshpb.Recording, file int) string {
	if file >= len(rec.GetOnlyOn()) {
		return ""
	}
	return rec.OnlyOn[file]
}

// takeOver continues the recording of a failed node. If the recording was already ending or its room has closed,
// takeOver only finishes the file.
func (s *Service) takeOver(ctx context.Context, rec *meshpb.Recording, info *livekit.EgressInfo) {
	log := s.cfg.Log.With("room", info.RoomName, "egress", info.EgressId)
	plan, err := planOf(info)
	if err == nil {
		err = s.checkCapable(plan)
	}
	if err != nil {
		log.Info("cannot take over recording from failed node", "media_node", rec.Node, "err", status.Convert(err).Message())
		return
	}
	former, self := rec.Node, s.cfg.Node.Self()
	only := onlyOn(rec, currentFile(rec, info))
	if len(rec.OnlyOn) == 0 && plan.s3 == nil { // written by an older version that did not set OnlyOn
		only = former
	}
	separateFile := plan.file && only != self && (only != "" || plan.s3 == nil)
	rec.Node, rec.Term = self, rec.Term+1
	j := s.newJob(plan, info, rec)
	room := s.cfg.Node.Room(info.RoomName)
	if j.ended = s.endTime(rec, info); !j.ended.IsZero() {
		room = nil
	} else {
		j.roomState.latest.Layout = s.lastCommand(info.EgressId).GetLayout()
	}
	if separateFile && room == nil {
		if s.lost(rec) {
			info.Status, info.Error = livekit.EgressStatus_EGRESS_FAILED, "node "+only+", which has the recording on its disk, did not come back"
			j.notify("egress_ended")
		}
		return
	}
	if separateFile {
		rec.OriginNs = 0 // continue in a second file
		j.file = currentFile(rec, info)
	}
	if err = s.open(ctx, j, room != nil); err == nil {
		err = j.start(room)
	}
	if err == nil {
		err = s.add(j)
	}
	if err != nil {
		log.Warn("cannot take over recording from failed node", "media_node", former, "err", err)
		return
	}
	log.Info("took over recording from failed node", "media_node", former)
	if o, ok := s.cfg.Shared.Get(commandPrefix + info.EgressId); ok { // a command may have arrived during the takeover
		s.onCommand(commandPrefix+info.EgressId, o)
	}
}

// checkCapable returns an error if this node lacks something that the recording needs.
func (s *Service) checkCapable(p *plan) error {
	if _, err := compose.Find(); err != nil && p.wantsFFmpeg() {
		if p.needsFFmpeg() {
			return status.Error(codes.FailedPrecondition, err.Error())
		}
		s.cfg.Log.Warn("recording will keep the published codecs, which few players support in MP4", "err", err)
	}
	return dirError(os.MkdirAll(s.temp(), 0o750))
}

func dirError(err error) error {
	if err == nil {
		return nil
	}
	return status.Errorf(codes.FailedPrecondition, "cannot write recordings on this node: %v; set record.dir to a writable directory", err)
}
