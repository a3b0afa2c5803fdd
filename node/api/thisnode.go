package api

import "context"

type thisNodeKey struct{}

// OnThisNode returns a context for in-process calls that concern the participants of this node. The room's instance on
// this node executes them, even if no placement record lists it, and ListParticipants returns those whom that instance
// knows. Such calls therefore need neither a quorum nor another node.
func OnThisNode(ctx context.Context) context.Context {
	return context.WithValue(ctx, thisNodeKey{}, true)
}

// IsOnThisNode reports whether ctx derives from OnThisNode.
func IsOnThisNode(ctx context.Context) bool { return ctx.Value(thisNodeKey{}) != nil }
