package loadtest

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime/pprof"
	"time"
)

// coordinatorProfile names the profile of the process that starts the run. It forwards the emulated WAN's packets.
const coordinatorProfile = "coordinator"

// profileCPU profiles this process for a period that starts after delay. finish ends the period if it is not over yet,
// and returns the profile, or nil if the period has not started.
func profileCPU(delay, period time.Duration) (finish func() ([]byte, error)) {
	ctx, cancel := context.WithTimeout(context.Background(), delay+period)
	var profile bytes.Buffer
	done := make(chan error, 1)
	go func() { // returns after ctx is done
		select {
		case <-ctx.Done():
			done <- nil
			return
		case <-time.After(delay):
		}
		err := pprof.StartCPUProfile(&profile)
		if err == nil {
			<-ctx.Done()
			pprof.StopCPUProfile()
		}
		done <- err
	}()
	return func() ([]byte, error) {
		cancel()
		err := <-done
		return profile.Bytes(), err
	}
}

// writeProfiles writes the coordinator's profile, which finish returns, and those that the agents have sent.
func (r *run) writeProfiles(finish func() ([]byte, error), agents []*agent) error {
	own, err := finish()
	if err != nil {
		return fmt.Errorf("CPU profile: %w", err)
	}
	if own == nil {
		r.logf("profile  none, because the run ended before the measurement")
		return nil
	}
	write := func(name string, profile []byte) {
		err = errors.Join(err, os.WriteFile(filepath.Join(r.o.Profiles, name+".pprof"), profile, 0o644))
	}
	write(coordinatorProfile, own)
	for _, a := range agents {
		if a.profile == nil {
			r.logf("profile  none from the agent for %s", a.name)
			continue
		}
		write("agent-"+a.name, a.profile)
	}
	return err
}
