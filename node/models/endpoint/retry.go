package endpoint

import (
	"context"
	"errors"
	"net/http"
	"strconv"
	"time"

	"maille/node/util/pause"
)

// retryDelays outlast a restart of a server.
var retryDelays = []time.Duration{10 * time.Second, time.Minute}

// maxRetryAfter limits how long a server can postpone a request.
const maxRetryAfter = time.Hour

// postponed is a response with a Retry-After header.
type postponed struct {
	error
	delay time.Duration
}

func (p postponed) Unwrap() error { return p.error }

// ResponseError returns the error for a response with an unexpected status.
func ResponseError(resp *http.Response) error {
	header := resp.Header.Get("Retry-After")
	seconds, err := strconv.ParseUint(header, 10, 32)
	delay := time.Duration(seconds) * time.Second
	if err != nil {
		date, err := http.ParseTime(header)
		if err != nil {
			return StatusError(resp.StatusCode)
		}
		delay = time.Until(date)
	}
	return postponed{StatusError(resp.StatusCode), max(time.Second, min(delay, maxRetryAfter))}
}

// RetryAfter returns the delay that the server has asked for, or 0.
func RetryAfter(err error) time.Duration {
	p, _ := errors.AsType[postponed](err)
	return p.delay
}

// Retry makes up to three attempts. Those that the server postpones do not count, up to maxRetryAfter in total.
func Retry(ctx context.Context, attempt func() error) error {
	var postponedBy time.Duration
	for delays := retryDelays; ; {
		err := attempt()
		delay := RetryAfter(err)
		postponedBy += delay
		if delay == 0 && len(delays) > 0 {
			delay, delays = delays[0], delays[1:]
		}
		if err == nil || errors.Is(err, ErrRejected) || delay == 0 || postponedBy > maxRetryAfter {
			return err
		}
		if !pause.For(ctx, delay) {
			return err
		}
	}
}
