package result

import (
	"cmp"
	"slices"
	"time"
)

// AddPath merges latencies into the histogram for the path between two regions.
func (r *Result) AddPath(from, to string, delay *Hist) {
	if delay.Count() == 0 {
		return
	}
	i := slices.IndexFunc(r.Paths, func(p Path) bool { return p.From == from && p.To == to })
	if i < 0 {
		i = len(r.Paths)
		r.Paths = append(r.Paths, Path{From: from, To: to})
	}
	r.Paths[i].Delay.Merge(delay)
}

// Delay returns the one-way latencies of all paths combined.
func (r *Result) Delay() (all Hist) {
	for i := range r.Paths {
		all.Merge(&r.Paths[i].Delay)
	}
	return all
}

// Merge adds the results of another process of the same run. Timeline entries for the same second are summed.
func (r *Result) Merge(o *Result) {
	r.Name, r.Command, r.Seed = cmp.Or(r.Name, o.Name), cmp.Or(r.Command, o.Command), cmp.Or(r.Seed, o.Seed)
	if r.Begun.IsZero() || !o.Begun.IsZero() && o.Begun.Before(r.Begun) {
		r.Begun = o.Begun
	}
	if o.Ended.After(r.Ended) {
		r.Ended = o.Ended
	}
	r.Ramp, r.GeneratorBehind = max(r.Ramp, o.Ramp), r.GeneratorBehind || o.GeneratorBehind
	r.People.merge(&o.People)
	r.Lines.Merge(o.Lines)
	r.Probes = append(r.Probes, o.Probes...)
	if o.Delivery != nil {
		r.Delivery = cmp.Or(r.Delivery, new(Delivery))
		r.Delivery.Merge(o.Delivery)
	}
	for i := range o.Paths {
		r.AddPath(o.Paths[i].From, o.Paths[i].To, &o.Paths[i].Delay)
	}
	r.Join.Merge(&o.Join)
	r.Picture.Merge(&o.Picture)
	r.Jitter.Merge(&o.Jitter)
	r.SoundGaps.Merge(&o.SoundGaps)
	r.PictureGaps.Merge(&o.PictureGaps)
	r.Sound.merge(&o.Sound)
	r.Video.merge(&o.Video)
	r.Events.merge(&o.Events)
	for i, n := range o.Encodings {
		r.Encodings[i] += n
	}
	for _, m := range o.Machines {
		r.addMachine(m)
	}
	r.Servers, r.Links = append(r.Servers, o.Servers...), append(r.Links, o.Links...)
	r.Marks = append(r.Marks, o.Marks...)
	slices.SortStableFunc(r.Marks, func(a, b Mark) int { return a.At.Compare(b.At) })
	for _, s := range o.Seconds {
		r.addSecond(s)
	}
	for _, t := range o.Tainted {
		if !slices.Contains(r.Tainted, t) {
			r.Tainted = append(r.Tainted, t)
		}
	}
}

func (p *People) merge(o *People) {
	p.Planned, p.Joined, p.Dropped, p.Rejoined = p.Planned+o.Planned, p.Joined+o.Joined, p.Dropped+o.Dropped, p.Rejoined+o.Rejoined
	p.Resumed, p.Disconnections = p.Resumed+o.Resumed, sum(p.Disconnections, o.Disconnections)
	p.Errors, p.Regions = sum(p.Errors, o.Errors), sum(p.Regions, o.Regions)
	p.Pending, p.Elsewhere = sum(p.Pending, o.Pending), sum(p.Elsewhere, o.Elsewhere)
}

func sum(a, b map[string]int) map[string]int {
	if a == nil && len(b) > 0 {
		a = make(map[string]int)
	}
	for k, n := range b {
		a[k] += n
	}
	return a
}

func (c *Count) merge(o *Count) {
	c.Sent, c.Received, c.Lost, c.Repaired = c.Sent+o.Sent, c.Received+o.Received, c.Lost+o.Lost, c.Repaired+o.Repaired
	c.Repeated, c.Corrupted, c.Late, c.Bytes = c.Repeated+o.Repeated, c.Corrupted+o.Corrupted, c.Late+o.Late, c.Bytes+o.Bytes
}

func (e *Events) merge(o *Events) {
	e.Watched += o.Watched
	e.Freezes, e.Frozen, e.Switches = e.Freezes+o.Freezes, e.Frozen+o.Frozen, e.Switches+o.Switches
	e.PLI, e.NACK, e.Keyframes = e.PLI+o.PLI, e.NACK+o.NACK, e.Keyframes+o.Keyframes
}

// addMachine merges the CPU times reported by load generators on the same machine. Each reports the whole machine's
// times, so only Generator is summed. It is scaled, because a stalled process measures a longer period than the others.
func (r *Result) addMachine(m Machine) {
	for i := range r.Machines {
		if have := &r.Machines[i]; have.Name == m.Name {
			if m.All > have.All {
				*have, m = m, *have
			}
			have.Generator += time.Duration(float64(m.Generator) * float64(have.All) / float64(max(m.All, 1)))
			return
		}
	}
	r.Machines = append(r.Machines, m)
}

// maxSkipped limits how many seconds of the timeline are filled in after the machine was suspended.
const maxSkipped = 60

// AppendSecond adds what one process has counted since its last entry. After a stall, it spreads the counts over the
// skipped seconds. It returns the last second.
func (r *Result) AppendSecond(s Second) Second {
	skipped := int64(0)
	if n := len(r.Seconds); n > 0 {
		skipped = min(s.Unix-r.Seconds[n-1].Unix-1, maxSkipped)
	}
	for ; skipped > 0; skipped-- {
		n := skipped + 1
		share := Second{
			Unix: s.Unix - skipped, People: s.People, Frozen: s.Frozen, Watched: s.Watched,
			Received: s.Received / n, Lost: s.Lost / n, Bytes: s.Bytes / n, Generator: s.Generator / time.Duration(n),
		}
		s.Received, s.Lost, s.Bytes, s.Generator = s.Received-share.Received, s.Lost-share.Lost, s.Bytes-share.Bytes, s.Generator-share.Generator
		r.Seconds = append(r.Seconds, share)
	}
	r.Seconds = append(r.Seconds, s)
	return s
}

func (r *Result) addSecond(s Second) {
	i, found := slices.BinarySearchFunc(r.Seconds, s.Unix, func(a Second, unix int64) int { return cmp.Compare(a.Unix, unix) })
	if !found {
		s.Delay = s.Delay.Clone()
		r.Seconds = slices.Insert(r.Seconds, i, s)
		return
	}
	have := &r.Seconds[i]
	have.People, have.Received, have.Lost, have.Bytes = have.People+s.People, have.Received+s.Received, have.Lost+s.Lost, have.Bytes+s.Bytes
	have.Frozen, have.Watched, have.Generator = have.Frozen+s.Frozen, have.Watched+s.Watched, have.Generator+s.Generator
	have.Delay.Merge(&s.Delay)
}
