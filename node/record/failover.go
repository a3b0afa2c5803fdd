package record

import (
	"context"
	"os"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/node/record/compose"
	"maille/placement/state"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

const (
	// beatEvery is how often a node shares that it records. One that no link reaches, and that has been
	// silent for deadAfter, has failed; other nodes may still hear it, and pass on what it shares.
	beatEvery = time.Second
	deadAfter = 2 * time.Second
	// turnEvery is how much longer the second candidate waits, and the third after that.
	turnEvery  = 4 * time.Second
	watchEvery = 250 * time.Millisecond
	// behindFor is how long a node waits for Raft to replicate the room of a recording; then it treats the room as closed.
	// A restarted node gets recordings over its links at once, but rooms only when Raft has a leader.
	behindFor = time.Minute
)

// beat is when a node last shared that it makes a recording, and since when it is this node's turn to continue it.
type beat struct {
	ns    int64 // by its clock
	at    time.Time
	turn  int
	since time.Time
}

// watch continues recordings whose node has failed.
func (s *Service) watch(ctx context.Context) {
	tick := time.NewTicker(watchEvery)
	defer tick.Stop()
	beats := make(map[string]beat) // by egress id
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		now := s.cfg.Node.Now()
		active := make(map[string]bool)
		var due sync.WaitGroup // each may have to wait for its storage
		for _, r := range s.cfg.Shared.List(records) {
			rec, info := s.decode(r.Value)
			if rec == nil || ended(info) || s.job(info.EgressId) != nil {
				continue
			}
			active[info.EgressId] = true
			last, ok := beats[info.EgressId]
			if !ok || last.ns != rec.BeatNs {
				last.ns, last.at = rec.BeatNs, now
			}
			turn := -1
			if s.cfg.Node.Epoch() >= rec.RoomEpoch || now.Sub(last.at) >= behindFor {
				turn = s.turn(rec, info)
			}
			if !ok || last.turn != turn { // also long after the node has failed, one goes first
				last.turn, last.since = turn, now
			}
			beats[info.EgressId] = last
			wait := time.Duration(last.turn) * turnEvery
			if last.turn >= 0 && now.Sub(last.at) >= s.silence(rec)+wait && now.Sub(last.since) >= wait {
				due.Go(func() { s.takeOver(ctx, rec, info) })
			}
		}
		due.Wait()
		for id := range beats {
			if !active[id] {
				delete(beats, id)
			}
		}
	}
}

// silence is how long the node of a recording may share nothing.
func (s *Service) silence(rec *meshpb.Recording) time.Duration {
	if rec.Node == "" { // it has handed the recording over
		return 0
	}
	return deadAfter
}

// turn returns how many nodes are to continue a recording before this one, -1 if this one is not to.
func (s *Service) turn(rec *meshpb.Recording, info *livekit.EgressInfo) int {
	self := s.cfg.Node.Self()
	if rec.Node != self && s.cfg.Node.Linked(rec.Node) {
		return -1
	}
	over := !s.over(rec, info).IsZero()
	if over && !s.lost(rec) {
		switch onlyOn(rec, current(rec, info)) { // a file that is only to be finished waits for who has its pieces
		case "":
		case self:
			return 0
		default:
			return -1
		}
	}
	nodes := append(s.cfg.Node.Peers(), self)
	if !over {
		serving := state.ServingNodes(s.cfg.Node.Room(info.RoomName))
		nodes = slices.DeleteFunc(nodes, func(n string) bool { return !slices.Contains(serving, n) })
	}
	slices.Sort(nodes)
	return slices.Index(nodes, self)
}

// over returns when a recording ended whose node has failed, zero if it goes on.
func (s *Service) over(rec *meshpb.Recording, info *livekit.EgressInfo) time.Time {
	room := s.cfg.Node.Room(info.RoomName)
	switch o := s.ordered(info.EgressId); {
	case info.EndedAt > 0:
		return time.Unix(0, info.EndedAt)
	case o.GetStop():
		return time.Unix(0, min(o.AtNs, rec.BeatNs))
	case room == nil || room.Epoch != rec.RoomEpoch:
		return time.Unix(0, rec.BeatNs)
	}
	return time.Time{}
}

// lost reports whether the node of a recording has been away for longer than pieces are kept.
func (s *Service) lost(rec *meshpb.Recording) bool {
	return s.cfg.Node.Now().Sub(time.Unix(0, rec.BeatNs)) > keptPieces
}

// current returns which of info.FileResults is being made. It is not there yet before its first media.
func current(rec *meshpb.Recording, info *livekit.EgressInfo) int {
	if rec.OriginNs == 0 {
		return len(info.FileResults)
	}
	return max(len(info.FileResults)-1, 0)
}

// onlyOn returns the node on whose disk alone pieces of a file are, "" if there is none.
func onlyOn(rec *meshpb.Recording, file int) string {
	if file >= len(rec.GetOnlyOn()) {
		return ""
	}
	return rec.OnlyOn[file]
}

// takeOver continues a recording, or finishes it if it was ending, or its room has ended.
func (s *Service) takeOver(ctx context.Context, rec *meshpb.Recording, info *livekit.EgressInfo) {
	log := s.cfg.Log.With("room", info.RoomName, "egress", info.EgressId)
	plan, err := planOf(info)
	if err == nil {
		err = s.able(plan)
	}
	if err != nil {
		log.Info("recording of a failed node not continued", "media_node", rec.Node, "err", status.Convert(err).Message())
		return
	}
	former, self := rec.Node, s.cfg.Node.Self()
	only := onlyOn(rec, current(rec, info))
	if len(rec.OnlyOn) == 0 && plan.s3 == nil { // written by a version that did not say so
		only = former
	}
	apart := plan.file && only != self && (only != "" || plan.s3 == nil)
	rec.Node, rec.Term = self, rec.Term+1
	j := s.newJob(plan, info, rec)
	room := s.cfg.Node.Room(info.RoomName)
	if j.ended = s.over(rec, info); !j.ended.IsZero() {
		room = nil
	} else {
		j.scene.latest.Layout = s.ordered(info.EgressId).GetLayout()
	}
	if apart && room == nil {
		if s.lost(rec) {
			info.Status, info.Error = livekit.EgressStatus_EGRESS_FAILED, "node "+only+", which has the recording on its disk, did not come back"
			j.say("egress_ended")
		}
		return
	}
	if apart {
		rec.OriginNs = 0 // the file goes on in a second one
		j.file = current(rec, info)
	}
	if err = s.open(ctx, j, room != nil); err == nil {
		err = j.start(room)
	}
	if err == nil {
		err = s.add(j)
	}
	if err != nil {
		log.Warn("recording of a failed node not continued", "media_node", former, "err", err)
		return
	}
	log.Info("recording of a failed node continues", "media_node", former)
	if o, ok := s.cfg.Shared.Get(orders + info.EgressId); ok { // may have come while it was opened
		s.obey(orders+info.EgressId, o)
	}
}

// able makes sure that this node can do what a recording needs.
func (s *Service) able(p *plan) error {
	if _, err := compose.Find(); err != nil && p.wantsFFmpeg() {
		if p.needsFFmpeg() {
			return status.Error(codes.FailedPrecondition, err.Error())
		}
		s.cfg.Log.Warn("the recording keeps the codecs that are sent, which few players know in an MP4", "err", err)
	}
	return noFolder(os.MkdirAll(s.temp(), 0o750))
}

func noFolder(err error) error {
	if err == nil {
		return nil
	}
	return status.Errorf(codes.FailedPrecondition, "recordings cannot be written on this node: %v; set record.dir to a folder that can", err)
}
