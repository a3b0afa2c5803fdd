// Package transcribepb contains the messages with which nodes store and finish transcripts.
package transcribepb
