package api

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"os"
	"time"
)

const (
	// smallBodySize is the size in bytes up to which a request or response does not count against bufferLimit. Almost
	// all are smaller, so they never queue behind large ones.
	smallBodySize = 16 << 10
	// smallBodyTimeout limits the transfer of a small body. It allows for a few TCP retransmissions.
	smallBodyTimeout = 5 * time.Second
	// minTransferRate, in bytes per second, gives a larger body more time.
	minTransferRate = 256 << 10
)

func transferTimeout(size int64) time.Duration {
	return smallBodyTimeout + time.Duration(size)*time.Second/minTransferRate
}

// setReadTimeout ignores the error of a ResponseWriter that has no connection.
func setReadTimeout(w http.ResponseWriter, d time.Duration) {
	_ = http.NewResponseController(w).SetReadDeadline(time.Now().Add(d))
}

// setWriteTimeout is like setReadTimeout, for the response.
func setWriteTimeout(w http.ResponseWriter, d time.Duration) {
	_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(d))
}

// readBody reads the request. A large one counts against bufferLimit until release is called.
func (x *exchange) readBody(ctx context.Context) (body []byte, release func(), err error) {
	release = func() {}
	r := http.MaxBytesReader(x.w, x.r.Body, MaxBody)
	body, err = io.ReadAll(io.LimitReader(r, smallBodySize+1))
	if err == nil && len(body) > smallBodySize {
		size := x.r.ContentLength
		if size < 0 || size > MaxBody {
			size = MaxBody
		}
		if release, err = x.waitFor(ctx, x.buffers, size); err != nil {
			return nil, nil, err
		}
		setReadTimeout(x.w, transferTimeout(size))
		body, err = io.ReadAll(io.MultiReader(bytes.NewReader(body), r))
	}
	if err != nil {
		release()
		return nil, nil, readError(err)
	}
	// A method can outlast the server's timeouts, as when a phone rings. net/http would then cancel the request's context,
	// and drop the response.
	controller := http.NewResponseController(x.w)
	_, _ = controller.SetReadDeadline(time.Time{}), controller.SetWriteDeadline(time.Time{})
	return body, release, nil
}

func readError(err error) error {
	if _, large := errors.AsType[*http.MaxBytesError](err); large {
		return refuse(tooLarge, "the request is larger than 10 MiB")
	}
	if errors.Is(err, os.ErrDeadlineExceeded) {
		return refuse(timedOut, "the request body did not arrive in time")
	}
	return refuse(malformed, "cannot read the request body: %v", err)
}

// writeBody sends the response. It first releases the call's slot, unless the response is large and does not fit the
// caller's share of bufferLimit: the slot then limits the number of such responses.
func (x *exchange) writeBody(body []byte, releaseSlot func()) {
	size := int64(len(body))
	if size <= smallBodySize {
		releaseSlot()
	} else if release, err := x.buffers.tryTake(x.shares, size); err == nil {
		defer release()
		releaseSlot()
	}
	x.w.Header().Set("Content-Type", x.contentType)
	setWriteTimeout(x.w, transferTimeout(size))
	_, _ = x.w.Write(body)
}
