// Package identity issues and verifies the certificates of nodes and operators. It provides the cluster's certificate
// authority (CA) and the TLS 1.3 configuration for all connections between nodes.
//
// A certificate contains a name, a role and a region, and binds them to one cluster with a URI of the form
// maille://CLUSTER/node/NAME. The CA is constrained to its own cluster's URIs. Both sides of every handshake present a
// certificate, and the client also checks that the server's name is the one it dialled. IP addresses are never used for
// authentication. To renew a certificate, replace the files; the next handshake uses the new ones.
package identity
