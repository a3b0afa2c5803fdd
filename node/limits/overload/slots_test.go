package overload

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func TestSlots(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := NewEncoders(1)
		first, _ := s.Try()
		if _, ok := s.Try(); ok {
			t.Error("Try exceeded the limit")
		}
		forced := s.Force()
		short, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, err := s.Wait(short); err == nil {
			t.Error("Wait exceeded the limit")
		}
		granted := make(chan func(), 1)
		go func() {
			release, _ := s.Wait(t.Context())
			granted <- release
		}()
		synctest.Wait()
		first()
		first()
		if synctest.Wait(); len(granted) > 0 || s.InUse() != 1 {
			t.Errorf("%d slots are in use beside a forced one", s.InUse()-1)
		}
		forced()
		if _, ok := s.Try(); ok {
			t.Error("Try overtook Wait")
		}
		if (<-granted)(); s.InUse() != 0 {
			t.Errorf("%d slots leaked", s.InUse())
		}
	})
}
