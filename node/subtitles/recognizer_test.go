package subtitles

import (
	"context"
	"fmt"
	"net/http"
	"testing"
	"time"

	"maille/node/models/endpoint"
	"maille/node/subtitles/asr"
	"maille/node/subtitles/speechqueue"
)

func TestResultOf(t *testing.T) {
	refused := fmt.Errorf("too long: %w", asr.ErrRejected)
	busy := endpoint.ResponseError(&http.Response{
		StatusCode: http.StatusServiceUnavailable, Header: http.Header{"Retry-After": {"7"}},
	})
	for err, want := range map[error]speechqueue.Result{
		nil:              {Outcome: speechqueue.Answered},
		errSecondPass:    {Outcome: speechqueue.FirstPass, Language: "fr"},
		errCrosstalk:     {Outcome: speechqueue.Discarded},
		refused:          {Outcome: speechqueue.Rejected, Err: refused},
		context.Canceled: {Outcome: speechqueue.Failed, Err: context.Canceled},
		busy:             {Outcome: speechqueue.Failed, Err: busy, RetryAfter: 7 * time.Second},
	} {
		if got := resultOf(err, "fr"); got != want {
			t.Errorf("%v: got %+v, want %+v", err, got, want)
		}
	}
}
