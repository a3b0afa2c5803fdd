package transcribe

import (
	"context"
	"fmt"
	"net/http"
	"testing"
	"time"

	"maille/node/transcribe/asr"
	"maille/node/transcribe/endpoint"
	"maille/node/transcribe/schedule"
)

func TestResultOf(t *testing.T) {
	refused := fmt.Errorf("too long: %w", asr.ErrRejected)
	busy := endpoint.ResponseError(&http.Response{
		StatusCode: http.StatusServiceUnavailable, Header: http.Header{"Retry-After": {"7"}},
	})
	for err, want := range map[error]schedule.Result{
		nil:              {Outcome: schedule.Answered},
		errSecondPass:    {Outcome: schedule.FirstPass, Language: "fr"},
		errCrosstalk:     {Outcome: schedule.Discarded},
		refused:          {Outcome: schedule.Rejected, Err: refused},
		context.Canceled: {Outcome: schedule.Failed, Err: context.Canceled},
		busy:             {Outcome: schedule.Failed, Err: busy, RetryAfter: 7 * time.Second},
	} {
		if got := resultOf(err, "fr"); got != want {
			t.Errorf("%v: got %+v, want %+v", err, got, want)
		}
	}
}
