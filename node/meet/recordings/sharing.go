package recordings

import (
	"cmp"
	"crypto/rand"
	"net/http"
	"path"
	"regexp"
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

// A host can share files by a link, which gives no access to the meeting. It works until a host ends it, even if the
// invitation is revoked.

// SharePrefix starts the store keys of the links.
const SharePrefix = "meet/share/"

var (
	errNotFinished   = webapi.Fail(http.StatusConflict, "not_finished", "these files are not finished; share them later")
	errShareChanged  = webapi.Fail(http.StatusConflict, "share_changed", "another host has changed or ended this link")
	errTooManyShares = webapi.Fail(http.StatusConflict, "too_many_shares", "the meeting has too many links; end one first")
)

var shareIDPattern = regexp.MustCompile(`^[\w-]{1,64}$`)

// shareKind is keyed by the meeting and the link's ID. An entry lasts as long as its files.
var shareKind = store.Kind{
	Name: "shared files", Prefix: SharePrefix, MaxEntries: 100_000, MaxBytes: 32 << 20,
	Life: day,
}

const (
	// shareItemLimit fits the minutes and the parts of a recording that was restarted many times.
	shareItemLimit = 32
	// shareLimit allows two links for each working day of a year. A reader's key is compared with all of a meeting.
	shareLimit = 500
)

// ShareView is a link as the hosts' page receives it.
type ShareView struct {
	ID    string   `json:"id"`
	Path  string   `json:"path"`
	Items []string `json:"items"`
}

func shareKey(m *meetpb.Meeting, share *meetpb.Share) string {
	return directory.DeriveLasting(m, "share", share.Nonce)
}

func (s *Routes) shareViews(m *meetpb.Meeting) []ShareView {
	views := []ShareView{}
	for _, row := range s.shares.List(m.Id + "/") {
		link := webapi.HomePath + "shared/" + m.Id + "/" + shareKey(m, row.Value)
		views = append(views, ShareView{path.Base(row.ID), link, row.Value.Items})
	}
	return views
}

// shareRequest creates a link, or replaces the files of one.
type shareRequest struct {
	// ID is the host's choice for a new link. Seen are the files of the link as the host saw them.
	ID          string
	Files, Seen []string
	// Items is what the page of v1.4.0 sends instead, with the ID first. That release's nodes refuse a request without
	// it, so they cannot add files to another link than the intended one.
	Items []string
}

func (s *Routes) share(c *webapi.Call) (any, error) {
	var q shareRequest
	if err := cmp.Or(c.Decode(&q), s.API.Limits.Write(c)); err != nil {
		return nil, err
	}
	if len(q.Items) > 0 {
		q.ID, q.Files = q.Items[0], q.Items
	}
	if len(q.Files) == 0 || len(q.Files) > shareItemLimit {
		return nil, webapi.Invalid("share from 1 to %d items", shareItemLimit)
	}
	key := c.Meeting.Id + "/" + q.ID
	old, exists := s.shares.Get(key)
	switch {
	case len(q.Items) > 0:
		if exists && !slices.Contains(old.Items, q.ID) { // the ID names no file
			q.Files = q.Files[1:]
		}
	case !slices.Equal(old.GetItems(), q.Seen) && !slices.Equal(old.GetItems(), q.Files): // the latter is a retry
		return nil, errShareChanged
	case !exists && !shareIDPattern.MatchString(q.ID):
		return nil, webapi.Invalid("id must have 1 to 64 letters, digits, hyphens and underscores")
	}
	if !exists && s.shares.CountUnder(c.Meeting.Id+"/") >= shareLimit {
		return nil, errTooManyShares
	}
	finished, life, err := s.finishedOf(c.Room, q.Files, old)
	if err != nil {
		return nil, err
	}
	c.Setting = strings.Join(finished, " ")
	share := &meetpb.Share{Nonce: cmp.Or(old.GetNonce(), rand.Text()), Items: finished}
	return nil, s.shares.CommitFor(c.Ctx, key, share, life)
}

// finishedOf leaves out the items that are not finished, because the host cannot have read them, and those of the link
// that were deleted. life is how long the others last.
func (s *Routes) finishedOf(room string, items []string, link *meetpb.Share) (finished []string, life time.Duration, _ error) {
	stored, life := s.Files.List(room), s.Retention(room)
	for _, item := range items {
		formats := slices.DeleteFunc(slices.Clone(stored), func(f *filespb.File) bool { return files.Item(f) != item })
		if len(formats) == 0 && !slices.Contains(link.GetItems(), item) {
			return nil, 0, errNoFile
		}
		if slices.ContainsFunc(formats, func(f *filespb.File) bool { return f.State == filespb.State_READY }) {
			finished = append(finished, item)
			life = max(life, time.UnixMilli(formats[0].ExpiresMs).Sub(s.API.Now()))
		}
	}
	if len(finished) == 0 {
		return nil, 0, errNotFinished
	}
	return finished, life, nil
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
		// After a revocation, a v1.4.0 node gives the hosts a link that is derived from the current secret.
		key, current := c.R.PathValue("key"), directory.Derive(c.Meeting, "share", row.Value.Nonce)
		if directory.Matches(key, shareKey(c.Meeting, row.Value)) || directory.Matches(key, current) {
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
