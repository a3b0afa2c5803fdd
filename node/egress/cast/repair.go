package cast

import (
	"context"
	"errors"
	"fmt"
	"time"

	"maille/node/util/pause"
)

// A node checks the stored playlist before it replaces it. Without conditional writes, those are two steps, between
// which its successor can write. The code in this file undoes such a write. If it took less than slowWriteLimit, the
// successor is still there to do that. Otherwise the late node does it, from a copy that the successor has left.

const (
	// slowWriteLimit is well above the usual time to read and write a playlist, so that few writes need a check.
	slowWriteLimit = time.Second
	// repairTimeout limits one repair, which also runs after the Cast was abandoned.
	repairTimeout = 5 * time.Second
	// maxRepairs limits the attempts at one repair, each of which can itself be overtaken.
	maxRepairs = 3
	// termsSearched is how many takeovers away a node looks for copies, since a node can fail before it writes one.
	termsSearched = 3
)

var (
	errUnchanged   = errors.New("the file needs no change")
	errOverwritten = errors.New("a node that was replaced keeps overwriting it")
)

// copyName names the copy of the full playlist that a term keeps. No earlier term writes it.
func (x *index) copyName(term uint32) string {
	return fmt.Sprintf("%s.takeover-%d.m3u8", stem(x.info.PlaylistName), term)
}

// contested reports whether a predecessor may write the playlist that this node writes.
func (x *index) contested(self Writer) bool { return self.Term > 0 && len(x.earlier) == 0 }

// load returns a stored playlist of this recording, or the zero playlist.
func (x *index) load(ctx context.Context, name string, self Writer) (p playlist, err error) {
	_, err = x.Files.Update(ctx, name, func(current []byte, _ bool) ([]byte, error) {
		if stored, ok := x.parse(current, self); ok {
			p = stored
		}
		return nil, errUnchanged
	})
	if errors.Is(err, errUnchanged) {
		err = nil
	}
	return p, err
}

// latestCopy returns the newest copy of the terms from first to last, or the zero playlist.
func (x *index) latestCopy(ctx context.Context, self Writer, first, last uint32) (playlist, error) {
	for term := last; term >= max(first, 1); term-- {
		p, err := x.load(ctx, x.copyName(term), self)
		if err != nil || p.writer != (Writer{}) {
			return p, err
		}
	}
	return playlist{}, nil
}

// restore replaces a stored playlist with text, which is a form of p, if p is newer.
func (x *index) restore(ctx context.Context, name string, p playlist, text []byte) error {
	_, err := x.Files.Update(ctx, name, func(current []byte, _ bool) ([]byte, error) {
		if stored, ok := x.parse(current, p.writer); ok && !p.newerThan(stored) {
			return nil, errUnchanged
		}
		return text, nil
	})
	if errors.Is(err, errUnchanged) {
		return nil
	}
	return err
}

// undoLateWrite restores the playlists of a successor, if there is one. It then returns errSuperseded.
func (x *index) undoLateWrite(ctx context.Context, self Writer) (err error) {
	for range maxRepairs {
		start := time.Now()
		err = x.restoreSuccessor(ctx, self)
		if !errors.Is(err, errSuperseded) || time.Since(start) < slowWriteLimit {
			break
		}
	}
	return err
}

func (x *index) restoreSuccessor(ctx context.Context, self Writer) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), repairTimeout)
	defer cancel()
	p, err := x.latestCopy(ctx, self, self.Term, self.Term+termsSearched)
	if err != nil || !p.writer.beats(self) {
		return err
	}
	err = x.restore(ctx, x.info.PlaylistName, p, p.event(x.target()))
	if x.Live != "" {
		err = errors.Join(err, x.restore(ctx, x.Live, p, p.live(x.target())))
	}
	if err != nil {
		return fmt.Errorf("%w, and this node may have overwritten it: %v", errSuperseded, err)
	}
	return errSuperseded
}

// defendEnd writes the final playlists again if a predecessor's write was under way and has replaced them.
func (x *index) defendEnd(ctx context.Context) error {
	self := x.Writer()
	if !x.contested(self) {
		return nil
	}
	for range maxRepairs {
		if !pause.For(ctx, slowWriteLimit) || !x.overwritten(ctx, self) {
			return nil
		}
		if err := x.write(ctx, true); err != nil {
			return err
		}
	}
	return errOverwritten
}

// overwritten reports whether a playlist is known to be older than this node's last write.
func (x *index) overwritten(ctx context.Context, self Writer) bool {
	for _, name := range []string{x.info.PlaylistName, x.Live} {
		if name == "" {
			continue
		}
		stored, _ := x.load(ctx, name, self) // a playlist that cannot be read counts as intact
		if stored.writer != (Writer{}) && x.list.newerThan(stored) {
			return true
		}
	}
	return false
}
