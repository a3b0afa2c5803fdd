package load

import (
	"os"
	"runtime"
	"time"

	"maille/bench/load/result"
	"maille/bench/load/usage"
)

// baseline is a snapshot of the resource usage and send counters, taken when the ramp ends.
type baseline struct {
	machine    usage.Machine
	generator  time.Duration
	overflowed int
	overload   overload
	sent       [2]int64 // audio, video
	keyframes  int64
}

func (r *run) baseline() (b baseline, err error) {
	if b.machine, err = usage.ReadMachine(); err != nil {
		return b, err
	}
	if b.generator, err = usage.Process(os.Getpid()); err != nil {
		return b, err
	}
	b.overflowed = r.collector.overflows()
	b.overload = overload{late: r.sender.late.Load(), ticks: r.sender.ticks.Load()}
	for _, s := range r.sender.sources {
		if s.isVideo() {
			b.sent[1] += s.sent.Load()
		} else {
			b.sent[0] += s.sent.Load()
		}
		b.keyframes += s.keyframes()
	}
	return b, nil
}

// assess returns the machine's CPU usage since the end of the ramp, and any reasons why the results are unreliable.
func (r *run) assess() (m result.Machine, after baseline, tainted []string, err error) {
	if after, err = r.baseline(); err != nil || r.before == nil {
		return m, after, nil, err
	}
	name, err := os.Hostname()
	if err != nil {
		return m, after, nil, err
	}
	used := after.machine.Since(r.before.machine)
	m = result.Machine{Name: name, Cores: runtime.NumCPU(), All: used.All, Idle: used.Idle, Stolen: used.Stolen, Generator: after.generator - r.before.generator}
	return m, after, taintReasons(m, r.overloadUntil(after)), nil
}

// overloadUntil returns the signs of overload between the end of the ramp and after.
func (r *run) overloadUntil(after baseline) overload {
	r.collector.mu.Lock()
	defer r.collector.mu.Unlock()
	return overload{
		late: after.overload.late - r.before.overload.late, ticks: after.overload.ticks - r.before.overload.ticks,
		wait: r.collector.longestWait, overflowed: after.overflowed - r.before.overflowed,
	}
}
