package endpoint

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"io"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"maille/node/models/endpoint/endpointtest"
)

func TestServerThatClosesAfterEachStream(t *testing.T) {
	var connections, requests atomic.Int32
	dial := endpointtest.Serve(t, func(w http.ResponseWriter, _ *http.Request) {
		if requests.Add(1) > connections.Load() {
			panic(http.ErrAbortHandler)
		}
		io.WriteString(w, "{}")
	})
	e, err := New("http://chat.test", "", func(ctx context.Context, network, address string) (net.Conn, error) {
		connections.Add(1)
		return dial(ctx, network, address)
	}, "", "http")
	if err != nil {
		t.Fatal(err)
	}
	defer e.Close()
	for range 2 {
		if err := e.Stream(t.Context(), "/chat", []byte("{}"), func([]byte) error { return nil }); err != nil {
			t.Fatal(err)
		}
	}
}

func FuzzAnswer(f *testing.F) {
	f.Add([]byte(":\n\ndata: {\"choices\":[]}\r\n\r\ndata: [DONE]"))
	f.Add([]byte("data: {\"choi"))
	f.Add([]byte("\n {\"error\":{\"message\":\"secret\"}}"))
	f.Fuzz(func(t *testing.T, response []byte) {
		err := readAnswer(bufio.NewReader(bytes.NewReader(response)), func(data []byte) error {
			if !json.Valid(data) {
				t.Errorf("received %q", data)
			}
			return nil
		})
		if err != nil && strings.Contains(err.Error(), "secret") {
			t.Errorf("the error quotes the server: %v", err)
		}
	})
}
