package transcripts

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"maille/mesh/view"
	"maille/node/blob"
	"maille/node/cluster"
	transcribepb "maille/proto/transcribe"
)

const askMethod cluster.Method[*transcribepb.JournalRequest, *transcribepb.JournalResponse] = "AskJournal"

// readLimit is how many segments are fetched concurrently. The longest transcript then takes 20 s at an RTT of 200 ms.
const readLimit = 8

var errStillWriting = errors.New("another node is still transcribing")

// gather merges the segments of all nodes. An error means that a node which is alive may have more.
func (j *Journal) gather() error {
	s := j.service
	unanswered := j.askPeers()
	regions := j.header().Regions
	if errors.Is(unanswered, errStillWriting) || !blob.Within(regions, s.region) {
		return unanswered
	}
	listing, err := s.space.Survey(s.ctx, j.id, "", regions)
	if err != nil {
		return err
	}
	segments, errs := make([][]byte, len(listing.Objects)), make([]error, len(listing.Objects))
	s.unit.Each(len(segments), readLimit, func(i int) {
		if o := listing.Objects[i]; j.loaded[o.Name] < o.Size {
			ctx, cancel := context.WithTimeout(s.ctx, gatherTimeout)
			defer cancel()
			if segments[i], _, errs[i] = listing.Read(ctx, o.Name); errors.Is(errs[i], fs.ErrNotExist) {
				errs[i] = nil // the files have it
			}
		}
	})
	for _, data := range segments {
		j.draft.addSegment(data)
	}
	for _, node := range listing.Silent {
		if s.deps.Cluster.Health(node).Alive() {
			errs = append(errs, fmt.Errorf("node %s has not listed its segments", node))
		}
	}
	return cmp.Or(unanswered, cmp.Or(errs...))
}

// askPeers also learns of regions that were narrowed while this node was down.
func (j *Journal) askPeers() error {
	s, c, regions := j.service, j.service.deps.Cluster, j.header().Regions
	nodes := slices.DeleteFunc(slices.Clone(c.Members().Nodes), func(n view.Node) bool {
		return n.Name == s.self || !blob.Within(regions, n.Region) || !c.Health(n.Name).Alive()
	})
	ctx, cancel := context.WithTimeout(s.ctx, callTimeout)
	defer cancel()
	errs := make([]error, len(nodes))
	s.unit.Each(len(nodes), len(nodes), func(i int) {
		answer, err := askMethod.Call(ctx, c, nodes[i].Name, cluster.Scope{}, &transcribepb.JournalRequest{Id: j.id})
		j.record(&transcribepb.Batch{Header: answer.GetHeader()})
		if answer.GetWriting() {
			errs[i] = errStillWriting
		} else if !errors.Is(err, cluster.ErrAbsent) {
			errs[i] = err
		}
	})
	return errors.Join(errs...)
}

func (s *Service) answerAsk(
	_ context.Context, _ cluster.Scope, q *transcribepb.JournalRequest,
) (*transcribepb.JournalResponse, error) {
	j := s.findJournal(q.Id)
	if j == nil {
		return nil, cluster.ErrAbsent
	}
	return &transcribepb.JournalResponse{Header: j.header(), Writing: j.writers.Load() > 0 || j.saving()}, nil
}
