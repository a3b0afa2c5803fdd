package attachments

import (
	"context"
	"errors"
	"io/fs"
	"slices"
	"sync/atomic"
	"time"

	"maille/node/blob"
	"maille/node/meet/directory"
	"maille/node/meet/webapi"
	"maille/relay/fault"
)

const (
	// SyncInterval is how often each node must call Sync.
	SyncInterval = 5 * time.Second
	// surveyLife is how long a node may miss a deletion while its links stay up.
	surveyLife = 10 * time.Second
	// recordWindow is how many records are fetched concurrently. A meeting's limit then takes 1.3 s at an RTT of 40 ms.
	recordWindow = 32
	// syncWindow is how many meetings Sync handles concurrently, so that a slow node of one does not delay the others.
	syncWindow = 8
)

// survey is the outcome of asking the nodes in a meeting's regions for their records.
type survey struct {
	linkChanges uint64   // Service.linkChanges before it
	holders     []string // the nodes that have some
	partial     bool     // a node that may have others has not answered
}

// survey adds to the index the records that other nodes have at some time after the call.
func (s *Service) survey(ctx context.Context, meeting string) (survey, error) {
	return s.index.surveyOf(meeting).refresh(ctx, func(ctx context.Context) (survey, error) {
		v, regions := survey{linkChanges: s.linkChanges.Load()}, s.api.RegionsOf(directory.RoomName(meeting))
		l, err := s.records.Survey(ctx, meeting, "", regions)
		if s.noteFailure(err) {
			return v, webapi.ErrUnavailable
		}
		fetched := s.fetchRecords(ctx, meeting, l)
		v.holders, v.partial = l.Holders, !fetched || s.api.Awaited(l.Silent) > 0
		anyAnswered := slices.ContainsFunc(s.opts.Blobs.Recipients(meeting, regions), func(node string) bool {
			return !slices.Contains(l.Silent, node)
		})
		if fetched && s.api.KnowsDeletions(l.Silent, anyAnswered) {
			s.index.updateAll(meeting, func(f *file) { f.doubted = false })
		}
		return v, nil
	})
}

// fetchRecords reports whether it has learnt all that are new. It skips the first record of a deleted file, which a
// request could otherwise find before the second.
func (s *Service) fetchRecords(ctx context.Context, meeting string, l *blob.Listing) bool {
	var names []string
	for i, o := range l.Objects {
		deleted := i+1 < len(l.Objects) && l.Objects[i+1].Name == o.Name+deletedSuffix
		if !deleted && !s.knows(meeting, o.Name) {
			names = append(names, o.Name)
		}
	}
	var done atomic.Int64
	s.opts.Faults.Unit(fault.APICall, nil).Each(len(names), recordWindow, func(i int) {
		data, _, err := l.Read(ctx, names[i])
		if errors.Is(err, fs.ErrNotExist) || err == nil && s.learn(meeting, names[i], data, false) {
			done.Add(1)
		}
	})
	return done.Load() == int64(len(names))
}

// mayBeBehind reports whether a link has changed since the last survey of a meeting, or that is older than some age.
func (s *Service) mayBeBehind(meeting string, age time.Duration) bool {
	v, asked := s.index.surveyOf(meeting).cached()
	return v.linkChanges != s.linkChanges.Load() || time.Since(asked) >= age
}

// find returns the file of a request, or errGone, or webapi.ErrUnavailable if a retry may succeed.
func (s *Service) find(c *webapi.Call) (f file, err error) {
	meeting, id := c.Meeting.Id, c.R.PathValue("item")
	if !validID(id) {
		return f, errGone
	}
	var v survey
	f, known := s.index.get(meeting, id)
	if !f.Deleted && (!known || f.stub || f.doubted || s.mayBeBehind(meeting, 2*surveyLife)) {
		if v, err = s.survey(c.Ctx, meeting); err != nil {
			return f, err
		}
		f, known = s.index.get(meeting, id)
	}
	switch missing := !known || f.stub; {
	case f.Deleted, known && f.Round != c.Meeting.Round, missing && !v.partial:
		return f, errGone
	case missing, f.doubted:
		return f, webapi.ErrUnavailable
	}
	return f, nil
}

// Sync fetches and stores the records that this node has missed, which applies deletions, and ends abandoned uploads.
// Calls must not be concurrent.
func (s *Service) Sync(ctx context.Context) {
	meetings := s.index.meetingIDs()
	s.opts.Faults.Unit(fault.Service, nil).Each(len(meetings), syncWindow, func(i int) {
		ctx, cancel := context.WithTimeout(ctx, requestTimeout)
		defer cancel()
		s.syncMeeting(ctx, meetings[i])
	})
}

func (s *Service) syncMeeting(ctx context.Context, meeting string) {
	files, complete := s.index.list(meeting), false
	unsure := slices.ContainsFunc(files, func(f file) bool { return f.stub || f.doubted })
	if len(files) > 0 && (unsure || s.mayBeBehind(meeting, surveyLife)) {
		v, err := s.survey(ctx, meeting)
		complete = err == nil && !v.partial
	}
	m := s.stateOf(meeting)
	for _, f := range s.index.list(meeting) {
		switch {
		case ctx.Err() != nil:
			return
		case f.stub:
			if complete && time.Since(f.touched) > orphanTimeout {
				s.drop(f.Attachment)
			}
		case m.outlived(f) && s.opts.Store.Replayed() || expired(f.Attachment, s.api.Now()):
			// Storing it would let nodes hand it back and forth after the meeting.
		case !f.saved:
			s.saveRecord(f.Attachment)
		case !f.Deleted && f.uploaded < f.Size && time.Since(f.checked) >= idleTimeout:
			s.checkUpload(ctx, f)
		}
	}
}
