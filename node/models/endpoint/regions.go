package endpoint

import (
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// NoServer returns the error for a room whose region limit leaves no server in a section of the configuration.
func NoServer(section string, regions []string) error {
	if len(regions) == 0 {
		return status.Errorf(codes.FailedPrecondition, "%s.url is not set", section)
	}
	return status.Errorf(codes.FailedPrecondition, "the room is limited to %s, where %s.regions lists no server", strings.Join(regions, ", "), section)
}
