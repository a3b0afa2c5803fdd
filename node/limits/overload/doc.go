// Package overload decides which new work an overloaded node refuses, so that running meetings keep their quality, and
// which video it sheds if that is not enough.
//
// As in CoDel, only a standing queue above 50 ms makes the node shed video, so a burst or a pause of the process sheds
// nothing. For the bandwidth limit, the node computes the queue that its traffic to clients and links would build. Once
// no packets wait, it restores one level at a time, and backs off if that brings the queue back (shedder.go).
package overload
