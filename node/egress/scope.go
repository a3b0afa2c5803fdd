package egress

import (
	"context"
	"path"
	"path/filepath"

	"maille/node/api"
)

// visible reports whether the caller of an API method may see the recordings of a room.
func (s *Service) visible(ctx context.Context, room string) bool {
	key, ok := api.Key(ctx)
	return !ok || s.deps.Config.Current().Scopes.Allows(key, room)
}

// checkVisible makes another scope's recording look like one that does not exist.
func (s *Service) checkVisible(ctx context.Context, id string) error {
	if _, info := s.get(id); info == nil || !s.visible(ctx, info.RoomName) {
		return notFound(id)
	}
	return nil
}

// directory returns the local directory for the job's segments and images.
func (j *job) directory() string { return filepath.Join(j.service.dir, j.plan.Subdirectory) }

// storedName returns the name under which the job's store saves a file.
func (j *job) storedName(name string) string {
	if dir := j.plan.Subdirectory; dir != "" && j.plan.S3 == nil {
		return dir + path.Clean("/"+name)
	}
	return name
}
