// Package migrate translates the configuration of LiveKit's server 1.14.1, and of its egress, SIP and ingress services,
// into a node's configuration. It does no I/O of its own.
//
// Every key belongs to one rule in a table (server.go, services.go, storage.go, limits.go). A rule says whether the key is
// translated, unnecessary or unsupported. Every key that the operator set appears in the report, and a key that restricts access and
// cannot be translated is an error. The tables also generate the tables in docs/differences.md.
//
// A file is read as LiveKit's if it has a key that only LiveKit knows, and none that only maille knows. If it is valid
// in both formats, it is read as LiveKit's when its name contains "livekit" or when LiveKit's flags or variables are
// present, unless maille's variables and flags make it a complete native configuration. With MAILLE_KEYS, the only
// LiveKit variable that counts here is LIVEKIT_CONFIG.
package migrate
