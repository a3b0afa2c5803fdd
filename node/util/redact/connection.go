package redact

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"net"
	"net/http"
	"syscall"

	"maille/node/limits/destination"
	"maille/relay/fault"
)

// ConnectionError describes a failed exchange with a server in fixed words, or returns nil if err is nil. Libraries
// quote what the server sent, such as a banner, a header or the names in its certificate, and the addresses that its
// name resolved to. An API caller who chose the server must learn none of these. The result wraps err.
func ConnectionError(err error) error {
	if err == nil {
		return nil
	}
	return &redactedError{connectionFailure(err), err}
}

func connectionFailure(err error) string {
	if denied, ok := errors.AsType[*destination.DeniedError](err); ok {
		return denied.Error()
	}
	if dns, ok := errors.AsType[*net.DNSError](err); ok {
		if dns.IsNotFound {
			return "DNS lookup failed: no such host"
		}
		return "DNS lookup failed"
	}
	if errno, ok := errors.AsType[syscall.Errno](err); ok {
		return errno.Error()
	}
	netErr, isNetErr := errors.AsType[net.Error](err)
	opErr, isOpErr := errors.AsType[*net.OpError](err)
	switch {
	case errors.Is(err, fault.ErrPanic):
		return fault.ErrPanic.Error()
	case errors.Is(err, context.Canceled):
		return "the request was canceled"
	case errors.Is(err, context.DeadlineExceeded), isNetErr && netErr.Timeout():
		return "timeout: the server did not respond"
	case has[x509.UnknownAuthorityError](err):
		return "the server's TLS certificate is signed by an unknown authority"
	case has[x509.HostnameError](err):
		return "the server's TLS certificate is not valid for this host name"
	case has[*tls.CertificateVerificationError](err):
		return "the server's TLS certificate has expired or is invalid"
	case errors.Is(err, http.ErrSchemeMismatch):
		return http.ErrSchemeMismatch.Error()
	case has[tls.RecordHeaderError](err):
		return "the server does not use TLS on this port"
	case isOpErr && opErr.Op == "remote error": // a TLS alert
		return "the server rejected the TLS connection"
	case isOpErr && opErr.Op == "dial":
		return "cannot connect to the server"
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF), errors.Is(err, io.ErrClosedPipe), errors.Is(err, net.ErrClosed):
		return "the connection was closed"
	}
	return "unexpected response from the server; check the URL's scheme and port"
}

func has[E error](err error) bool {
	_, ok := errors.AsType[E](err)
	return ok
}
