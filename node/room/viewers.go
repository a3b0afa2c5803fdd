package room

import (
	"slices"
	"sync"
	"time"

	"maille/node/room/roster"
	roompb "maille/proto/room"
)

// viewerAttribute is "true" for a participant of La Suite Meet who displays subtitles.
const viewerAttribute = "subtitles"

// SubtitleViewers describes the participants on all nodes who display subtitles, as far as this node has seen them.
type SubtitleViewers struct {
	Present  bool
	LastLeft time.Time // when the latest one hid the subtitles or left; zero if none has
	// Managed is true once the server API has set or cleared the attribute. Participants can set it too, which does not
	// show that the application uses it.
	Managed bool
}

// viewers follows every roster change, because polling would miss a viewer who hides the subtitles immediately.
type viewers struct {
	mu         sync.Mutex // guards the fields below
	identities map[string]bool
	summary    SubtitleViewers
}

// SubtitleViewers can be called from any goroutine, and does not wait for the room's loop.
func (r *Room) SubtitleViewers() SubtitleViewers {
	r.viewers.mu.Lock()
	defer r.viewers.mu.Unlock()
	return r.viewers.summary
}

func (r *Room) followViewer(c roster.Change) {
	v, identity := &r.viewers, c.Identity()
	v.mu.Lock()
	defer v.mu.Unlock()
	if c.New != nil && c.New.Info.Attributes[viewerAttribute] == "true" {
		if v.identities == nil {
			v.identities = make(map[string]bool)
		}
		v.identities[identity] = true
	} else if v.identities[identity] {
		delete(v.identities, identity)
		v.summary.LastLeft = r.env.Now()
	}
	v.summary.Present = len(v.identities) > 0
	v.summary.Managed = v.summary.Managed || c.New != nil && slices.ContainsFunc(c.New.History.GetChanges(), marksViewer)
}

func marksViewer(c *roompb.Change) bool {
	return c.Field == roompb.Change_ATTRIBUTE && c.Key == viewerAttribute
}
