package node

import (
	"errors"
	"slices"

	"maille/node/feature"
)

// parts are the parts of a node, in the order in which they were built.
type parts []feature.Feature

// implementing returns the parts that implement an interface, in order.
func implementing[T any](all parts) (out []T) {
	for _, p := range all {
		if t, ok := p.(T); ok {
			out = append(out, t)
		}
	}
	return out
}

func (ps parts) start() {
	for _, p := range implementing[feature.Starter](ps) {
		p.Start()
	}
}

// close makes two passes over the parts in reverse order. The first calls Leave, which ends phone calls, starts the
// handover of recordings and then tells clients to reconnect. The second calls Close. This way, a part that is slow to
// close delays none of the steps in the first pass.
func (ps parts) close() error {
	for _, p := range slices.Backward(implementing[feature.Leaver](ps)) {
		p.Leave()
	}
	var errs []error
	for _, p := range slices.Backward(ps) {
		errs = append(errs, p.Close())
	}
	return errors.Join(errs...)
}

// onClose is a part whose only purpose is to run a function at a specific point in the shutdown sequence.
type onClose func()

func (fn onClose) Close() error {
	fn()
	return nil
}
