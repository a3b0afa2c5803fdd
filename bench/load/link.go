package load

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"maille/node/meet/directory"
)

const (
	// admissionPollInterval is that of the meeting service's page.
	admissionPollInterval = 2 * time.Second
	// admissionLimit fits a token and a pass, in bytes.
	admissionLimit = 64 << 10
)

// guest enters a meeting of the meeting service by its link.
type guest struct {
	Token, Pass string
	Message     string // of an error
}

// ParseLink returns the origin, the meeting ID and the key in a guest link.
func ParseLink(link string) (origin, id, key string, err error) {
	origin, rest, _ := strings.Cut(link, "/m/")
	id, key, _ = strings.Cut(rest, "/")
	if key, _, _ = strings.Cut(key, "#"); !strings.HasPrefix(origin, "http") || !directory.ValidID(id) || key == "" {
		err = errors.New("the link must be a guest link, as `maille meeting create --access link` prints it")
	}
	return origin, id, key, err
}

// ask requests admission once. Token stays empty while the guest has to wait.
func (g *guest) ask(ctx context.Context, link, name string) error {
	origin, id, key, err := ParseLink(link)
	if err != nil {
		return err
	}
	body, _ := json.Marshal(map[string]string{"link": key, "name": name})
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, origin+"/m/api/meetings/"+id+"/join", bytes.NewReader(body))
	if err != nil {
		return err
	}
	if r.Close, g.Token = true, ""; g.Pass != "" {
		r.Header.Set("Authorization", "Bearer "+g.Pass)
	}
	resp, err := http.DefaultClient.Do(r)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if resp.StatusCode == http.StatusTooManyRequests { // the page asks again too
		return nil
	}
	if err = json.NewDecoder(io.LimitReader(resp.Body, admissionLimit)).Decode(g); resp.StatusCode != http.StatusOK {
		return fmt.Errorf("the meeting service answered %d: %s", resp.StatusCode, g.Message)
	}
	return err
}
