package meet

import (
	"cmp"
	"crypto/rand"
	"path"
	"slices"
	"strings"
	"time"

	"maille/node/files"
	"maille/node/meet/directory"
	"maille/node/meet/recordings"
	"maille/node/store"
	filespb "maille/proto/files"
	meetpb "maille/proto/meet"
)

// A host can share files by a link, which gives no access to the meeting. It is derived from the meeting's secret, so
// revoking the invitation revokes it too.

// shareKind is keyed by the meeting and the first item. An entry lasts as long as its files.
var shareKind = store.Kind{Name: "shared files", Prefix: "meet/share/", MaxEntries: 100_000, MaxBytes: 32 << 20, Life: day}

// shareItemLimit fits the minutes and the parts of a recording that was restarted many times.
const shareItemLimit = 32

type shareView struct {
	ID    string   `json:"id"`
	Path  string   `json:"path"`
	Items []string `json:"items"`
}

func shareKey(m *meetpb.Meeting, share *meetpb.Share) string {
	return directory.Derive(m, "share", share.Nonce)
}

func (s *Service) shareViews(m *meetpb.Meeting) []shareView {
	views := []shareView{}
	for _, row := range s.shares.List(m.Id + "/") {
		views = append(views, shareView{path.Base(row.ID), HomePath + "shared/" + m.Id + "/" + shareKey(m, row.Value), row.Value.Items})
	}
	return views
}

// share keeps the link of an earlier request for the same first item.
func (s *Service) share(c *call) (any, error) {
	var q struct{ Items []string }
	if err := cmp.Or(c.decode(&q), s.limitWrite(c.meeting)); err != nil {
		return nil, err
	}
	if len(q.Items) == 0 || len(q.Items) > shareItemLimit {
		return nil, invalid("share from 1 to %d items", shareItemLimit)
	}
	stored, life := s.opts.Files.List(c.room()), s.retention(c.room())
	for _, item := range q.Items {
		i := slices.IndexFunc(stored, func(f *filespb.File) bool { return files.Item(f) == item })
		if i < 0 {
			return nil, errNoFile
		}
		life = max(life, time.UnixMilli(stored[i].ExpiresMs).Sub(s.now()))
	}
	key := c.meeting.Id + "/" + q.Items[0]
	old, _ := s.shares.Get(key)
	c.setting = strings.Join(q.Items, " ")
	return nil, s.shares.CommitFor(c.ctx, key, &meetpb.Share{Nonce: cmp.Or(old.GetNonce(), rand.Text()), Items: q.Items}, life)
}

func (s *Service) unshare(c *call) (any, error) {
	if err := s.limitWrite(c.meeting); err != nil {
		return nil, err
	}
	return nil, s.shares.CommitDelete(c.ctx, c.meeting.Id+"/"+c.r.PathValue("item"))
}

// sharedItems authorizes a request that carries the key of a share.
func (s *Service) sharedItems(c *call) (items []string, err error) {
	if c.meeting, err = s.lookUp(c.r.PathValue("id")); err != nil {
		return nil, err
	}
	for _, row := range s.shares.List(c.meeting.Id + "/") {
		if directory.Matches(c.r.PathValue("key"), shareKey(c.meeting, row.Value)) {
			return row.Value.Items, s.limitAction(c)
		}
	}
	return nil, errNotFound
}

func (s *Service) listShared(c *call) (any, error) {
	shared, err := s.sharedItems(c)
	if err != nil {
		return nil, err
	}
	items := s.recordings.Shared(c.ctx, c.room(), c.r.URL.Path+"/", shared)
	if len(items) == 0 {
		return nil, errNoFile
	}
	return map[string]any{"title": c.meeting.Title, "items": items}, nil
}

func (s *Service) serveShared(c *call) (any, error) {
	shared, err := s.sharedItems(c)
	if err != nil {
		return nil, err
	}
	name := c.r.PathValue("name")
	if !slices.Contains(shared, strings.TrimSuffix(name, path.Ext(name))) {
		return nil, errNoFile
	}
	err = fileFailure(s.recordings.Serve(c.w, c.r, c.room(), name, recordings.Public))
	s.audit(c, "GET /shared/"+name, err)
	return written, err
}
