// Package sessionspb defines the session history: what nodes store about each session, and the queries for it.
package sessionspb
