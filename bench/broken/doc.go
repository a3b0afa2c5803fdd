// Package broken tests the load tester: maille bench run must fail on a deployment that is broken, and name what is
// wrong. Its test runs real processes on Linux loopback addresses, and is skipped unless the flag -maille names the
// binary. Run it with make broken-test.
package broken
