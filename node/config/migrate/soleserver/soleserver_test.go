package soleserver

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gomodule/redigo/redis"

	"maille/node/config/migrate"
)

// fakeRedis is a server with one key at data:1. other:1 is another member of its cluster, and its sentinel.
type fakeRedis struct {
	mu      sync.Mutex // guards the fields below
	value   string
	expires time.Time
}

func (r *fakeRedis) dial(_ context.Context, _, address string) (net.Conn, error) {
	if address != "data:1" && address != "other:1" {
		return nil, syscall.ECONNREFUSED
	}
	client, server := net.Pipe()
	go func() {
		defer server.Close()
		in, authenticated := redis.NewConn(server, 0, 0), false
		for {
			command, err := redis.Strings(in.Receive()) // a command has the format of a reply
			if err != nil {
				return
			}
			authenticated = authenticated || strings.Join(command, " ") == "AUTH secret"
			_, _ = io.WriteString(server, r.answer(address, authenticated, command)+"\r\n")
		}
	}()
	return client, nil
}

func (r *fakeRedis) answer(address string, authenticated bool, command []string) string {
	r.mu.Lock()
	defer r.mu.Unlock()
	if time.Now().After(r.expires) {
		r.value = ""
	}
	switch name := command[0]; {
	case name == "SENTINEL":
		return "*2\r\n$4\r\ndata\r\n$1\r\n1"
	case !authenticated:
		return "-NOAUTH Authentication required."
	case name == "AUTH":
	case address == "other:1":
		return "-MOVED 1 data:1"
	case name == "SET" && r.value != "", name == "GET" && r.value == "":
		return "$-1"
	case name == "GET":
		return fmt.Sprintf("$%d\r\n%s", len(r.value), r.value)
	case name == "DEL":
		r.value = ""
	default:
		if name == "SET" {
			r.value = command[2]
		}
		ms, _ := strconv.Atoi(command[len(command)-1])
		r.expires = time.Now().Add(time.Duration(ms) * time.Millisecond)
	}
	return "+OK"
}

// start claims the key for a server with the given redis section.
func (r *fakeRedis) start(t *testing.T, section, id string) (release func(), err error) {
	t.Helper()
	result, err := migrate.Translate(migrate.Input{Files: []migrate.File{{Path: "livekit.yaml", Text: []byte("redis: {" + section + "}")}}})
	if err != nil {
		t.Fatal(err)
	}
	return Claim(t.Context(), Config{Redis: result.Redis, ID: id, Dial: r.dial, Log: slog.New(slog.DiscardHandler)})
}

func TestSecondServerIsRefused(t *testing.T) {
	for _, section := range []string{
		"password: secret, address: 'data:1'",
		"password: secret, cluster_addresses: ['down:1', 'other:1']",
		"password: secret, sentinel_master_name: a, sentinel_addresses: ['down:1', 'other:1']",
	} {
		synctest.Test(t, func(t *testing.T) {
			r := &fakeRedis{value: "crashed", expires: time.Now().Add(lease - time.Second)}
			release, err := r.start(t, section, "first")
			if err != nil {
				t.Fatalf("%s: after another server's crash: %v", section, err)
			}
			time.Sleep(time.Minute)
			if _, err := r.start(t, section, "second"); !errors.Is(err, ErrTaken) {
				t.Fatalf("%s: the second server: %v", section, err)
			}
			release()
			stopped := time.Now()
			if release, err = r.start(t, section, "second"); err != nil || time.Since(stopped) > 0 {
				t.Fatalf("%s: %v after the first server stopped: %v", section, time.Since(stopped), err)
			}
			release()
		})
	}
}

func TestServerStartsWithoutDelay(t *testing.T) {
	for name, section := range map[string]string{
		"after its own crash": "password: secret, address: 'data:1'",
		"without Redis":       "address: 'down:1'",
		"with a bad password": "password: old, address: 'data:1'",
	} {
		synctest.Test(t, func(t *testing.T) {
			r, started := &fakeRedis{value: "first", expires: time.Now().Add(lease)}, time.Now()
			release, err := r.start(t, section, "first")
			if err != nil || time.Since(started) > 0 {
				t.Fatalf("%s: after %v: %v", name, time.Since(started), err)
			}
			release()
		})
	}
}
