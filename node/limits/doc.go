// Package limits contains no code. Its subpackages decide or count what a node refuses:
//
//   - sizelimit applies the configured limits to names, metadata and attributes.
//   - destination restricts the addresses to which a request can make the node connect.
//   - overload refuses new work, and sheds video, when the node is short of resources.
//   - rejection counts rejected client traffic by reason.
package limits
