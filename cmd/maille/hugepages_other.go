//go:build !linux || !(amd64 || arm64) || race

package main

// useHugePages needs 64-bit Linux. The race detector would allocate shadow memory for the whole slab.
func useHugePages(uint64) {}
