package endpoint

import (
	"bufio"
	"bytes"
	"encoding/json"
	"strings"
	"testing"
)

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
