// Package filesystem provides atomic writes, and the file system operations that differ between operating systems. It
// lives under mesh because that is the lowest layer that stores files.
package filesystem
