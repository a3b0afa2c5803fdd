package egress

import (
	"cmp"

	"maille/node/egress/plan"
	"maille/node/egress/recorder"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

// plan parses a request for a job on this node. If the node has a default bucket, outputs without storage get an empty
// S3 destination, which stands for that bucket. The request itself is not changed, because it is replicated.
func (s *Service) plan(info *livekit.EgressInfo) (*plan.Plan, error) {
	p, err := plan.Parse(info)
	if err != nil {
		return nil, err
	}
	if scope := s.deps.Config.Current().Scopes.OfRoom(info.RoomName); scope != nil {
		p.Subdirectory = scope.Name
	}
	if s.defaultBucket == nil {
		return p, nil
	}
	unnamed := new(livekit.S3Upload)
	for i := range p.Live.Segments {
		p.Live.Segments[i].S3 = cmp.Or(p.Live.Segments[i].S3, unnamed)
	}
	for i := range p.Live.Images {
		p.Live.Images[i].S3 = cmp.Or(p.Live.Images[i].S3, unnamed)
	}
	if p.File {
		p.S3 = cmp.Or(p.S3, unnamed)
	}
	if s.defaultBucket.Covers(p.S3) {
		p.DefaultStorage = s.defaultBucket.URL()
	}
	return p, nil
}

// otherDefault reports whether a recording's chunks are in a default bucket that is not this node's. That happens while
// a change of record.s3 is rolled out.
func otherDefault(p *plan.Plan, rec *meshpb.Recording) bool {
	return rec.DefaultStorage != "" && rec.DefaultStorage != p.DefaultStorage
}

// StoredFunc receives a finished file and the regions to which its room is limited. It must not block.
type StoredFunc func(room, egressID string, file *livekit.FileInfo, regions []string)

// OnStored sets the function to call after this node has written a file to record.s3 or record.dir. Unlike egress_ended,
// that includes a file which the node finishes when it returns from a failure. Call OnStored before Start.
func (s *Service) OnStored(fn StoredFunc) { s.onStored = fn }

// reportStored must precede the deletion of the chunks, so that the file is built and reported again after a crash.
func (j *job) reportStored(out recorder.Result) {
	if j.service.onStored == nil || out.Filename == "" || j.plan.S3 != nil && j.plan.DefaultStorage == "" {
		return
	}
	regions, _ := j.service.regionsOf(j.record, j.info)
	file := &livekit.FileInfo{Filename: out.Filename, Size: out.Size, StartedAt: j.record.OriginNs, Duration: int64(out.End)}
	j.service.onStored(j.info.RoomName, j.info.EgressId, file, regions)
}
