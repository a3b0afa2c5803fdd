// Package nearest learns the RTT from each client network to each region, so that clients get the nearest region
// without a list of networks. Package estimate makes the decisions.
//
//  1. The media node stores one sample per session in a replicated table (learn.go).
//  2. service.go: Service.Choose reads the entry node's copy of that table at each join.
//  3. The media node asks a client to migrate if another region is much nearer (move.go).
//  4. explain.go: Service.Explain shows the evidence to an operator.
//
// A region's estimate is the second lowest sample of up to five clients, once it has three, so one bad connection does
// not misplace the others. A region is explored only if it could be nearer, given the RTTs between regions, and a known
// network at most every 10 minutes. Reconnecting clients never explore.
package nearest
