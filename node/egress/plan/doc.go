// Package plan turns an egress request into a Plan: which tracks to record, how to encode them, and what to name the
// outputs. Check validates a new request, and Parse reads one on each node that runs it or takes it over.
//
// The package is pure. Of the packages that carry out a plan, it uses only option types and parsers. Errors are gRPC
// status errors.
package plan
