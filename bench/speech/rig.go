package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"syscall"
	"time"

	"maille/node/auth"
	"maille/node/config"
	"maille/node/models/endpoint"
)

const (
	speechPort, chatPort, fullContextPort = "7871", "7872", "7873"
	loopback                              = "http://127.0.0.1:"
	// waitTimeout allows for models that run on one core without vector instructions.
	waitTimeout = 10 * time.Minute
)

// nodePorts are the signalling ports of `maille dev`.
var nodePorts = []string{"7880", "7890", "7900"}

// rig is the servers under test. They run until the context of start ends.
type rig struct {
	out       string
	meter     meter
	processes sync.WaitGroup
}

func (r *rig) start(ctx context.Context, o options) (err error) {
	if r.out, err = filepath.Abs(o.out); err != nil {
		return err
	}
	if err := os.MkdirAll(r.out, 0o755); err != nil {
		return err
	}
	proxy := httptest.NewServer(&r.meter)
	context.AfterFunc(ctx, proxy.Close)
	env := []string{"MAILLE_TRANSCRIBE_URL=" + proxy.URL + "/v1", "MAILLE_RECORD_DIR=" + r.out}
	if err := r.spawn(ctx, "speech", speechPort+"/health", nil, o.speech, "--port", speechPort); err != nil {
		return err
	}
	if o.chat != "" {
		env = append(env, "MAILLE_TRANSCRIBE_MINUTES_URL="+loopback+chatPort+"/v1")
		if err := r.spawn(ctx, "chat", chatPort+"/health", nil, o.chat, "--port", chatPort); err != nil {
			return err
		}
	}
	return r.spawn(ctx, "maille", nodePorts[len(nodePorts)-1]+"/readyz", env, o.maille, "dev")
}

// spawn starts a server, and waits until the port and path in ready answer 200.
func (r *rig) spawn(ctx context.Context, name, ready string, env []string, program string, args ...string) error {
	log, err := os.Create(filepath.Join(r.out, name+".log"))
	if err != nil {
		return err
	}
	defer log.Close()
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Env, cmd.Stdout, cmd.Stderr = append(os.Environ(), env...), log, log
	cmd.Cancel, cmd.WaitDelay = func() error { return cmd.Process.Signal(syscall.SIGTERM) }, 3*time.Second
	if err := cmd.Start(); err != nil {
		return fmt.Errorf("start %s: %w", name, err)
	}
	running, exited := context.WithCancelCause(ctx)
	r.processes.Go(func() { exited(fmt.Errorf("it exited (%v); see %s", cmd.Wait(), log.Name())) })
	return poll(running, name, func() bool {
		resp, err := http.Get(loopback + ready)
		return err == nil && resp.Body.Close() == nil && resp.StatusCode == http.StatusOK
	})
}

func poll(ctx context.Context, what string, done func() bool) error {
	ctx, cancel := context.WithTimeout(ctx, waitTimeout)
	defer cancel()
	for !done() {
		select {
		case <-ctx.Done():
			return fmt.Errorf("waiting for %s: %w", what, context.Cause(ctx))
		case <-time.After(100 * time.Millisecond):
		}
	}
	return nil
}

func token(room, identity string, attributes map[string]string) (string, error) {
	grants := &auth.Grants{Room: room, RoomJoin: true, RoomAdmin: true}
	claims := &auth.Claims{Identity: identity, Attributes: attributes, Video: grants}
	return auth.Mint("devkey", "secret", claims, time.Hour)
}

// dispatch calls a method of AgentDispatchService, and returns the dispatch's ID.
func dispatch(ctx context.Context, method string, request map[string]string) (string, error) {
	key, err := token(request["room"], "backend", nil)
	if err != nil {
		return "", err
	}
	api, err := endpoint.New(loopback+nodePorts[0]+"/twirp/livekit.AgentDispatchService", key, nil, "", "http")
	if err != nil {
		return "", err
	}
	defer api.Close()
	body, _ := json.Marshal(request)
	var response struct{ ID string }
	err = api.Post(ctx, method, "application/json", body, &response)
	return response.ID, err
}

// transcribe starts a transcription, and waits until the participant is notified of it.
func (p *participant) transcribe(ctx context.Context, metadata string) (id string, err error) {
	id, err = dispatch(ctx, "CreateDispatch", map[string]string{"room": p.Join().Room.Name, "agent_name": config.Transcribe{}.Agent(), "metadata": metadata})
	if err != nil {
		return "", err
	}
	return id, poll(ctx, "the transcription notice", func() bool {
		data := p.Data()
		return len(data) > 0 && bytes.Contains(data[len(data)-1].GetUser().GetPayload(), []byte(`"running"`))
	})
}
