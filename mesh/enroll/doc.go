// Package enroll provisions a new node over the network so that it can join a cluster. The node gets a certificate and
// the settings shared by all nodes. The issuer is a process that runs on the machine holding the CA key, and is never a
// node that serves media. It creates a token for each new node, which the operator copies to that node.
//
// A token contains the issuer's address, the CA fingerprint and a secret. The fingerprint ensures that the new node
// sends its request only to the real issuer, and the secret authenticates the node to the issuer. The private key never
// leaves the new node. The certificate gets the name and region for which the token was created.
//
//   - token.go: Token.String encodes a token as text
//   - issuer.go: Issuer.Serve runs on the machine holding the CA key
//   - request.go: Ask runs on the new node
package enroll

import "time"

const (
	// alpn is the ALPN protocol name.
	alpn = "maille-join/1"
	// connTimeout limits the lifetime of a connection. It is long enough for a lossy path.
	connTimeout = 10 * time.Second
	// maxRequestSize and maxResponseSize limit the two messages, in bytes. A request is about 400 bytes. A response
	// carries the node's settings, which consist mostly of network lists.
	maxRequestSize  = 8 << 10
	maxResponseSize = 2 << 20
)

// request is the JSON message that a new node sends.
type request struct {
	Secret []byte `json:"secret"`
	CSR    []byte `json:"csr"`
}

// response is the issuer's reply. If Refused is set, the other fields are empty.
type response struct {
	Refused     string `json:"refused,omitempty"`
	Certificate []byte `json:"certificate,omitempty"`
	Authority   []byte `json:"authority,omitempty"`
	// Seen is the IP address of the new node as the issuer sees it.
	Seen     string `json:"seen,omitempty"`
	Settings []byte `json:"settings,omitempty"`
}
