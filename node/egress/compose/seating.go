package compose

import (
	"cmp"
	"math"
	"slices"
)

// maxRecentSpeakers is how many of the latest speakers, including the current one, keep their tiles even without a
// camera. Otherwise a dialogue would swap tiles at every turn. With a screen share, it leaves two thumbnails to cameras.
const maxRecentSpeakers = 3

// occupant identifies a tile from one arrangement to the next.
type occupant struct {
	identity string
	screen   bool
}

// seating decides who is shown when there are more participants than tiles, and keeps everyone who stays in the same
// position. The zero value is ready to use.
type seating struct {
	seats    []occupant // of the grid's tiles or of the thumbnails, in order
	speakers []string   // identities, the latest first
}

func (s *seating) noteSpeaker(identity string) {
	if identity != "" {
		s.speakers = slices.Insert(slices.DeleteFunc(s.speakers, func(who string) bool { return who == identity }), 0, identity)
		s.speakers = s.speakers[:min(len(s.speakers), maxRecentSpeakers)]
	}
}

// stageClaim orders the claims to the large tile, lowest first. An interpreter has a place beside it.
func (s *seating) stageClaim(t tile) int {
	if t.signing {
		return math.MaxInt32
	}
	return s.priority(t)
}

// priority orders the claims to a tile, lowest first: interpreters, the speaker, screen shares, recent speakers,
// cameras, the rest.
func (s *seating) priority(t tile) int {
	turnsAgo := slices.Index(s.speakers, t.identity)
	switch {
	case t.signing:
		return -1
	case t.screen:
		return 1
	case turnsAgo == 0:
		return 0
	case turnsAgo > 0:
		return 1 + turnsAgo
	case t.source != "":
		return 1 + maxRecentSpeakers
	}
	return 2 + maxRecentSpeakers
}

// seat returns at most limit tiles in their positions. If some do not fit, the last tile counts them.
func (s *seating) seat(tiles []tile, limit int) []tile {
	var counter []tile
	if len(tiles) > limit {
		counter = []tile{{light: tiles[0].light}}
		tiles, counter[0].more = s.choose(tiles, limit-1)
	}
	// Newcomers take the positions that became free. Any gap that remains is closed with the last tile, so that only one
	// tile moves.
	placed, free := make([]*tile, len(s.seats)), 0
	var newcomers []*tile
	for i := range tiles {
		if at := slices.Index(s.seats, tiles[i].occupant); at >= 0 && placed[at] == nil {
			placed[at] = &tiles[i]
		} else {
			newcomers = append(newcomers, &tiles[i])
		}
	}
	placed = append(placed, newcomers...)
	for len(placed) > len(tiles) {
		last := placed[len(placed)-1]
		if placed = placed[:len(placed)-1]; last != nil {
			free += slices.Index(placed[free:], nil)
			placed[free] = last
		}
	}
	out := make([]tile, 0, limit)
	s.seats = s.seats[:0]
	for _, t := range placed {
		out, s.seats = append(out, *t), append(s.seats, t.occupant)
	}
	return append(out, counter...)
}

// choose returns the n tiles with the best claim, in their original order, and the number of participants left out.
// Among equal claims, a tile that is already shown stays.
func (s *seating) choose(tiles []tile, n int) (chosen []tile, hidden int) {
	type claim struct{ index, priority, unseated int }
	claims := make([]claim, len(tiles))
	for i, t := range tiles {
		claims[i] = claim{index: i, priority: s.priority(t)}
		if !slices.Contains(s.seats, t.occupant) {
			claims[i].unseated = 1
		}
	}
	slices.SortStableFunc(claims, func(a, b claim) int { return cmp.Or(a.priority-b.priority, a.unseated-b.unseated) })
	slices.SortFunc(claims[:n], func(a, b claim) int { return a.index - b.index })
	for i, c := range claims {
		if i < n {
			chosen = append(chosen, tiles[c.index])
		} else if !tiles[c.index].screen {
			hidden++
		}
	}
	return chosen, hidden
}
