package recordings

import (
	"cmp"
	"crypto/rand"
	"net/http"
	"path"
	"slices"
	"strings"
	"time"

	"maille/node/files"
	"maille/node/meet/directory"
	"maille/node/meet/rights"
	"maille/node/meet/webapi"
	"maille/node/store"
	filespb "maille/proto/files"
	meetpb "maille/proto/meet"
)

// A host can share files by a link, which gives no access to the meeting. It is derived from the meeting's secret, so
// revoking the invitation revokes it too.

// SharePrefix starts the store keys of the links.
const SharePrefix = "meet/share/"

var errNotFinished = webapi.Fail(http.StatusConflict, "not_finished", "these files are not finished; share them later")

// shareKind is keyed by the meeting and the first item. An entry lasts as long as its files.
var shareKind = store.Kind{
	Name: "shared files", Prefix: SharePrefix, MaxEntries: 100_000, MaxBytes: 32 << 20,
	Life: day,
}

// shareItemLimit fits the minutes and the parts of a recording that was restarted many times.
const shareItemLimit = 32

// ShareView is a link as the hosts' page receives it.
type ShareView struct {
	ID    string   `json:"id"`
	Path  string   `json:"path"`
	Items []string `json:"items"`
}

func shareKey(m *meetpb.Meeting, share *meetpb.Share) string {
	return directory.Derive(m, "share", share.Nonce)
}

func (s *Routes) shareViews(m *meetpb.Meeting) []ShareView {
	views := []ShareView{}
	for _, row := range s.shares.List(m.Id + "/") {
		link := webapi.HomePath + "shared/" + m.Id + "/" + shareKey(m, row.Value)
		views = append(views, ShareView{path.Base(row.ID), link, row.Value.Items})
	}
	return views
}

// share keeps the link of an earlier request for the same first item. It leaves out items that are not finished,
// because the host cannot have read them.
func (s *Routes) share(c *webapi.Call) (any, error) {
	var q struct{ Items []string }
	if err := cmp.Or(c.Decode(&q), s.API.Limits.Write(c)); err != nil {
		return nil, err
	}
	if len(q.Items) == 0 || len(q.Items) > shareItemLimit {
		return nil, webapi.Invalid("share from 1 to %d items", shareItemLimit)
	}
	var finished []string
	key := c.Meeting.Id + "/" + q.Items[0]
	old, _ := s.shares.Get(key)
	stored, life := s.Files.List(c.Room), s.Retention(c.Room)
	for _, item := range q.Items {
		formats := slices.DeleteFunc(slices.Clone(stored), func(f *filespb.File) bool { return files.Item(f) != item })
		if len(formats) == 0 && !slices.Contains(old.GetItems(), item) { // a file of the link may have been deleted
			return nil, errNoFile
		}
		if slices.ContainsFunc(formats, func(f *filespb.File) bool { return f.State == filespb.State_READY }) {
			finished = append(finished, item)
			life = max(life, time.UnixMilli(formats[0].ExpiresMs).Sub(s.API.Now()))
		}
	}
	if len(finished) == 0 {
		return nil, errNotFinished
	}
	c.Setting = strings.Join(finished, " ")
	share := &meetpb.Share{Nonce: cmp.Or(old.GetNonce(), rand.Text()), Items: finished}
	return nil, s.shares.CommitFor(c.Ctx, key, share, life)
}

func (s *Routes) unshare(c *webapi.Call) (any, error) {
	if err := s.API.Limits.Write(c); err != nil {
		return nil, err
	}
	return nil, s.shares.CommitDelete(c.Ctx, c.Meeting.Id+"/"+c.R.PathValue("item"))
}

// sharedItems returns the items of the share whose key is in the request, or nil.
func (s *Routes) sharedItems(c *webapi.Call) []string {
	for _, row := range s.shares.List(c.Meeting.Id + "/") {
		if directory.Matches(c.R.PathValue("key"), shareKey(c.Meeting, row.Value)) {
			return row.Value.Items
		}
	}
	return nil
}

func (s *Routes) identifyReader(c *webapi.Call) error {
	m, err := s.API.LookUp(c.R.PathValue("id"))
	if err != nil {
		return err
	}
	c.Concerns(m)
	if s.sharedItems(c) == nil {
		return webapi.ErrNotFound
	}
	c.Proved = rights.Readers
	return nil
}

func (s *Routes) listShared(c *webapi.Call) (any, error) {
	items := s.Recordings.Shared(c.Ctx, c.Room, c.R.URL.Path+"/", s.sharedItems(c))
	if len(items) == 0 {
		return nil, errNoFile
	}
	return map[string]any{"title": c.Meeting.Title, "items": items}, nil
}

func (s *Routes) serveShared(c *webapi.Call) (any, error) {
	name := c.R.PathValue("name")
	if !slices.Contains(s.sharedItems(c), strings.TrimSuffix(name, path.Ext(name))) {
		return nil, errNoFile
	}
	err := s.serveOrExport(c, name, Public)
	s.API.Audit(c, "GET /shared/"+name, err)
	return webapi.Written, err
}
