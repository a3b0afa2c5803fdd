package attachments

import (
	"context"
	"slices"
	"time"

	meetpb "maille/proto/meet"
)

// RepairInterval is how often each node must call Repair.
const RepairInterval = 10 * time.Second

// Repair compares this node's copies with those of the others. It applies the deletions that it has missed, and copies
// each file of which it has the only complete copy.
func (s *Service) Repair(ctx context.Context) {
	for _, meeting := range s.disk.meetingIDs() {
		v, err := s.newSurvey(ctx, meeting)
		if err != nil {
			return
		}
		own := s.disk.list(meeting)
		for _, a := range own {
			if v.attachment(a.Id).GetDeleted() {
				s.logFailure(s.disk.delete(meeting, a.Id))
			}
		}
		for _, a := range own {
			if v.onlyCopyIsOn(s.opts.Cluster.Self(), a.Id) {
				s.copyToAnother(ctx, a, v)
			}
		}
	}
}

// onlyCopyIsOn reports whether exactly that node has all of a file.
func (v *survey) onlyCopyIsOn(node, id string) bool {
	complete := slices.DeleteFunc(v.holders(id), func(h holder) bool { return h.Stored < h.Size })
	return len(complete) == 1 && complete[0].node == node && !v.attachment(id).Deleted
}

// copyToAnother gives a file its second copy. It first tries the nodes that already have a part of the file, because
// they only need the rest.
func (s *Service) copyToAnother(ctx context.Context, a *meetpb.Attachment, v *survey) {
	targets := v.holders(a.Id)
	for _, node := range s.candidates(v) {
		if !slices.ContainsFunc(targets, func(h holder) bool { return h.node == node }) {
			targets = append(targets, holder{node: node})
		}
	}
	for _, to := range targets[1:] { // the first is this node
		if err := s.send(ctx, a, to); err == nil {
			s.metrics.count(eventRepaired)
			return
		}
	}
}

func (s *Service) send(ctx context.Context, a *meetpb.Attachment, to holder) error {
	if err := s.peers.reserve(ctx, to.node, a); err != nil {
		return err
	}
	for offset := to.GetStored(); offset < a.Size; offset += segmentSize {
		data, err := s.disk.read(a.Meeting, a.Id, offset, segmentSize)
		if err != nil {
			return err
		}
		if err := s.peers.write(ctx, to.node, a, offset, data); err != nil {
			return err
		}
	}
	return nil
}
