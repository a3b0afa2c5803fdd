// Package upgrade tests that a rolling upgrade and a rollback lose nothing. Its test
// runs two maille binaries as real processes on Linux loopback addresses, and is skipped unless the flags -older and
// -newer name them. Run it with make upgrade-test.
package upgrade
