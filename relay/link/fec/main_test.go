package fec

import (
	"testing"
	"time"

	"go.uber.org/goleak"
)

const ms = int64(time.Millisecond)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }
