// Package migrate translates the configuration of LiveKit's server 1.13.5, and of its egress, SIP and ingress services,
// into a node's configuration. It does no I/O of its own.
//
// Every key belongs to one rule in a table (server.go, services.go, storage.go). A rule says whether the key is
// translated, unnecessary or unsupported. Every key that the operator set appears in the report, and a key that restricts access and
// cannot be translated is an error. The tables also generate the tables in docs/migrate.md.
package migrate
