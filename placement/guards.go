package placement

import (
	"context"
	"slices"
	"sync"

	"maille/placement/state"
	meshpb "maille/proto/mesh"
)

// guardLocks lets the leader have one command in flight for each guard. The zero value is usable.
type guardLocks struct {
	mu   sync.Mutex               // guards the fields below
	held map[string]chan struct{} // by key; closed on release
	// uncertain holds the guards whose last command may still be committed.
	uncertain map[string]bool
}

// tryLock takes all of the guards, or returns a channel to wait for.
func (l *guardLocks) tryLock(guards []*meshpb.Entry) (busy <-chan struct{}, uncertain bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.held == nil {
		l.held, l.uncertain = make(map[string]chan struct{}), make(map[string]bool)
	}
	if i := slices.IndexFunc(guards, func(g *meshpb.Entry) bool { return l.held[g.Key] != nil }); i >= 0 {
		return l.held[guards[i].Key], false
	}
	released := make(chan struct{})
	for _, g := range guards {
		l.held[g.Key], uncertain = released, uncertain || l.uncertain[g.Key]
	}
	return nil, uncertain
}

func (l *guardLocks) unlock(guards []*meshpb.Entry, uncertain bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	close(l.held[guards[0].Key])
	for _, g := range guards {
		delete(l.held, g.Key)
		if delete(l.uncertain, g.Key); uncertain {
			l.uncertain[g.Key] = true
		}
	}
}

// proposeGuarded commits a WriteEntries command if its guards are unchanged.
func (s *Service) proposeGuarded(ctx context.Context, cmd *meshpb.Command) (_ *meshpb.Result, err error) {
	guards := state.Guards(cmd.GetWriteEntries())
	busy, uncertain := s.guards.tryLock(guards)
	for ; busy != nil; busy, uncertain = s.guards.tryLock(guards) {
		select {
		case <-busy:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
	defer func() { s.guards.unlock(guards, err != nil) }()
	if err := s.log.Settle(ctx); err != nil {
		return nil, err
	}
	if uncertain { // once an empty command has been applied, so has every earlier one
		barrier := &meshpb.Command{Body: &meshpb.Command_WriteEntries{WriteEntries: new(meshpb.WriteEntries)}}
		if _, err := s.log.Apply(ctx, barrier); err != nil {
			return nil, err
		}
	}
	if res := s.log.State().CheckGuards(cmd.GetWriteEntries()); res != nil {
		return res, nil
	}
	if err := ctx.Err(); err != nil { // Apply would return before the command has entered the log
		return nil, err
	}
	return s.log.Apply(ctx, cmd)
}
