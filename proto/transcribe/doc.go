// Package transcribepb contains the messages with which nodes replicate and finish transcripts.
package transcribepb
