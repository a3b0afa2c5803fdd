package files

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"maille/node/egress/storage"
	"maille/node/store"
	adminpb "maille/proto/admin"
	filespb "maille/proto/files"
)

const (
	// indexingDelay is how long the writer of a file may take to index it.
	indexingDelay = 5 * time.Second
	// scanTimeout allows for a bucket that lists 4,000 files a second, and a full index.
	scanTimeout = 5 * time.Minute
	// adoptedPrefix starts the group of a recording whose egress ID is unknown.
	adoptedPrefix = "FOUND_"
)

// Only files with the names that the meeting service gives are adopted, because adopted files expire.
var (
	documentName  = regexp.MustCompile(`^([\w-]+)-(transcript|minutes)(?:\.([0-9a-z]{12}))?\.[a-z]+$`)
	recordingName = regexp.MustCompile(`^\d{4}-\d\d-\d\dT\d{6}-([a-z2-7]{8})(?:-\w+|\.from)*\.mp4$`)
)

// scan indexes the files in this node's storage that the index lacks. It returns nil unless that fails.
func (s *Service) scan() *adminpb.Problem {
	c, where := s.deps.Cluster, new(filespb.File)
	if s.bucket == nil {
		where.Node = c.Self()
		if _, err := os.Stat(storage.DefaultDir(s.deps.Config)); errors.Is(err, fs.ErrNotExist) {
			return nil
		}
	} else if !s.deps.Config.Meetings.On() || !c.Designated(sweepChore) { // an application's bucket may be write-only
		return nil
	}
	ctx, cancel := context.WithTimeout(s.ctx, scanTimeout)
	defer cancel()
	if !s.manager.CatchUp(ctx) { // to a node that is behind, any file can look unknown
		return nil
	}
	dirs := []string{topDir}
	for _, scope := range s.deps.Config.Current().Scopes {
		dirs = append(dirs, path.Join(scope.Name, topDir))
	}
	err := s.withVolume(where, func(v volume) (failed error) {
		var room string
		var indexed []store.Row[*filespb.File] // of room, whose files are listed together
		for _, dir := range dirs {
			if err := v.Walk(ctx, dir, func(file storage.Stored) {
				if name := path.Base(path.Dir(file.Name)); name != room {
					room, indexed = name, s.index.List(roomKey(name))
				}
				if failed == nil && !hasPath(indexed, file.Name) {
					failed = s.adopt(ctx, room, file)
				}
			}); err != nil {
				return err
			}
		}
		return failed
	})
	if err == nil {
		return nil
	}
	return &adminpb.Problem{
		Node: c.Self(), Text: fmt.Sprintf("stored meeting files may be missing from the index: %v", err),
		Next: "check the store quotas, and that this node may list the files in record.dir and record.s3",
	}
}

func hasPath(rows []store.Row[*filespb.File], path string) bool {
	return slices.ContainsFunc(rows, func(row store.Row[*filespb.File]) bool { return row.Value.Path == path })
}

// adopt indexes a file as of the time at which it was written.
func (s *Service) adopt(ctx context.Context, room string, file storage.Stored) error {
	d, ok := draftOf(room, path.Base(file.Name))
	if !ok || file.Size == 0 || time.Since(file.Modified).Abs() < indexingDelay || s.manager.Retention(room) == 0 || path.Dir(file.Name) != s.scopedDir(room) {
		return nil
	}
	d.Regions = s.deps.Config.Current().AllowedRegions(room)
	if file.Modified.Before(s.now()) {
		d.Started = file.Modified
	}
	protected := d.Version != 0
	if !protected {
		d.Version = file.Modified.UnixNano()
	}
	f := s.describe(d)
	f.Protected, f.Adopted = protected, !protected
	if f.Path, f.Size = file.Name, file.Size; s.Probe(ctx, f) != nil { // another node has removed it since the listing
		return nil
	}
	for _, row := range s.index.List(markKey(f)) { // its writer may have replaced a later version and then failed
		if f.Adopted && row.Value.Protected {
			f.WrittenNs = min(f.WrittenNs, row.Value.WrittenNs-1)
		}
	}
	if hasPath(s.index.List(markKey(f)), f.Path) { // its writer has been quicker
		return nil
	}
	if s.manager.Deleted(room) || s.buried(f) {
		f.State = filespb.State_DELETED
	}
	if err := s.put(f); err != nil {
		return err
	}
	s.deps.Log.Info("indexed a meeting's file that was not listed", "room", room, "path", f.Path)
	return nil
}

// draftOf describes a file by its name.
func draftOf(room, name string) (Draft, bool) {
	d := Draft{Room: room, Extension: strings.TrimPrefix(path.Ext(name), ".")}
	if m := documentName.FindStringSubmatch(name); m != nil {
		d.Group, d.Kind = m[1], filespb.Kind(filespb.Kind_value[strings.ToUpper(m[2])])
		d.Version, _ = strconv.ParseInt(m[3], 36, 64) // only a protected copy has one
		return d, true
	}
	d.Group, d.Kind = adoptedPrefix+strings.TrimSuffix(name, path.Ext(name)), filespb.Kind_RECORDING
	return d, recordingName.MatchString(name)
}
