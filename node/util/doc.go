// Package util contains no code. Its subpackages are small helpers that several parts of a node and the command line share.
package util
