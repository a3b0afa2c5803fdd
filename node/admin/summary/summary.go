// Package summary condenses the status of a large cluster to what an operator can read on one screen. The admin service
// and the status command share it. It does no I/O.
package summary

import (
	"fmt"
	"strings"

	adminpb "maille/proto/admin"
)

const (
	// nodeLimit is the size of the largest cluster that is shown in full. With more nodes, their names overlap on the
	// console's map, and the tables of the status command no longer fit on a screen.
	nodeLimit = 20
	// nameLimit is the number of names that fit on a line beside the text of a problem.
	nameLimit = 6
)

// Large reports whether a cluster has too many nodes to show in full.
func Large(s *adminpb.StatusResponse) bool { return len(s.Nodes) > nodeLimit }

// Names lists the first few names and counts the rest.
func Names(names []string) string {
	if len(names) <= nameLimit {
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(names[:nameLimit-1], ", "), len(names)-nameLimit+1)
}
