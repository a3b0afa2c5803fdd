package fasttest

import (
	"fmt"
	"os"
	"testing"
)

// Full reports whether tests run all their variants and seeds, which FULL_TESTS=1 selects. The acceptance group "full"
// sets it for every package whose tests use this file. Call it while a test runs, or the go command caches the result
// regardless of the variable.
func Full() bool { return os.Getenv("FULL_TESTS") != "" }

// OnlyIfFull skips a test or a variant unless [Full] is true.
func OnlyIfFull(t testing.TB) {
	t.Helper()
	if !Full() {
		t.Skip("runs only with FULL_TESTS=1")
	}
}

// SkipShortUnlessFull skips a test with -short, unless [Full] is true. It suits a test that takes seconds under the
// race detector: the gate then runs it without the detector, and the acceptance group "race" with it.
func SkipShortUnlessFull(t testing.TB) {
	t.Helper()
	if testing.Short() {
		OnlyIfFull(t)
	}
}

// IfFull returns full if [Full] is true, and otherwise sample.
func IfFull[T any](full, sample T) T {
	if Full() {
		return full
	}
	return sample
}

// Sample returns all cases if [Full] is true, and otherwise the first n.
func Sample[T any](n int, cases []T) []T { return IfFull(cases, cases[:n]) }

// SampleMap returns all cases if [Full] is true, and otherwise the one with the given key, which must exist.
func SampleMap[K comparable, V any](key K, cases map[K]V) map[K]V {
	value, ok := cases[key]
	if !ok {
		panic(fmt.Sprintf("fasttest: there is no case %v", key))
	}
	return IfFull(cases, map[K]V{key: value})
}
