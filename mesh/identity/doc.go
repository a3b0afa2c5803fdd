// Package identity issues and verifies the certificates of nodes and operators. It provides the cluster's certificate
// authority (CA) and the TLS 1.3 configuration for all connections between nodes.
//
// A certificate contains a name, a role and a region, and binds them to one cluster with a URI of the form
// maille://CLUSTER/node/NAME. The CA is constrained to its own cluster's URIs. Both sides of every handshake present a
// certificate, and the client also checks that the server's name is the one it dialled. IP addresses are never used for
// authentication. To renew a certificate, replace the files; the next handshake uses the new ones.
//
// # Enrolment credentials
//
// An enrolment credential is a key that the CA has certified for one region. A node that has it signs its own
// certificate, and presents both. Enrolment therefore needs no online CA key, no issuer and no quorum. The limits are
// enforced by each peer (enrolledPeer): the certificate must be a node's, in that region, and its name must end in a hash
// of its public key, so it cannot be the name of another node.
//
// A credential is not an intermediate CA: a cluster's CA has a path length of zero, and X.509 name constraints cannot
// express these limits. That is why this package verifies peers itself instead of leaving it to crypto/tls.
package identity
