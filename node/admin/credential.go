package admin

import (
	"context"
	"crypto/rand"
	"crypto/subtle"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/node/config"
)

// This file identifies the callers of the admin port. Two credentials make a caller an operator: a connection opened by
// root or by the node's own user, and the admin token, which only those users can read.

const (
	// tokenFileName is the file in data_dir that holds the admin token.
	tokenFileName = "admin.token"
	// TokenPath is the route that returns the path of the token file to a caller who needs the token.
	TokenPath = "/token-file"
	// overflowUID is what Linux reports for every user who is not mapped into the node's user namespace. It is also the
	// UID of nobody, so it identifies no one.
	overflowUID = 65534
)

// errNoSocketOwners is the error of socketOwner on systems other than Linux.
var errNoSocketOwners = errors.New("this operating system does not report the user of a connection")

// caller is the origin of an admin call.
type caller struct {
	name string // for the audit log
	// refusal is the gRPC status error for calls that need a credential. It is nil for an operator.
	refusal error
}

type (
	callerKey struct{}
	connKey   struct{}
)

func callerFrom(ctx context.Context) caller {
	if c, ok := ctx.Value(callerKey{}).(caller); ok {
		return c
	}
	return caller{"unknown", status.Error(codes.Unauthenticated, "the caller is unknown")}
}

// credentials checks the credentials of requests on the admin port.
type credentials struct {
	file  string // absolute path of the token file
	uid   int    // the node's user
	dev   bool
	owner func(net.Conn) (uint32, error)
	token atomic.Pointer[string] // nil until the port is being served
}

func newCredentials(cfg config.Config) *credentials {
	file := filepath.Join(cfg.DataDir, tokenFileName)
	if abs, err := filepath.Abs(file); err == nil {
		file = abs
	}
	return &credentials{file: file, uid: os.Geteuid(), dev: cfg.Dev, owner: socketOwner}
}

// issueToken writes a new token for the port at addr, which the node must already hold. A token names its port and dies
// with its node, so a client that checks TokenIsFor never sends a valid token to another user's process.
func (c *credentials) issueToken(addr net.Addr) error {
	token := rand.Text() + "@" + addr.String()
	c.token.Store(&token)
	if err := os.Remove(c.file); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	f, err := os.OpenFile(c.file, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintln(f, token)
	return errors.Join(err, f.Close())
}

func (c *credentials) revokeToken() {
	if c.token.Swap(nil) != nil {
		_ = os.Remove(c.file) // a file that remains holds an invalid token
	}
}

// TokenIsFor reports whether token is an admin token for the port at addr, which has the form IP:PORT.
func TokenIsFor(token, addr string) bool {
	_, port, ok := strings.Cut(token, "@")
	return ok && port == addr
}

// relayedHeaders mark a request that its sender makes for someone else, so the sender's user proves nothing. Reverse
// proxies add the first four. The node itself sends the last one to a WebSocket URL that an API caller has chosen. Its
// requests to webhooks and S3 have an Authorization header, which must be the admin token.
var relayedHeaders = []string{"Forwarded", "X-Forwarded-For", "X-Real-Ip", "Via", "Sec-Websocket-Key"}

// identify returns the caller of a request.
func (c *credentials) identify(r *http.Request) caller {
	conn, _ := r.Context().Value(connKey{}).(net.Conn)
	uid, err := c.owner(conn)
	name := fmt.Sprintf("uid %d", uid)
	if err != nil {
		name = "unknown user"
	}
	var reason string
	switch presented := r.Header.Get("Authorization"); {
	case presented != "":
		if token := c.token.Load(); token != nil && subtle.ConstantTimeCompare([]byte(presented), []byte("Bearer "+*token)) == 1 {
			return caller{name: name + " with the admin token"}
		}
		reason = "the admin token is wrong, or the node has restarted since it was read"
	case slices.ContainsFunc(relayedHeaders, func(h string) bool { return r.Header[h] != nil }):
		name, reason = "proxy of "+name, "the request came through a proxy"
	case c.dev && errors.Is(err, errNoSocketOwners):
		return caller{name: name} // every local user already controls this node through the public development key
	case err != nil:
		reason = "the node cannot identify your user: " + err.Error()
	case uid == 0 || int(uid) == c.uid && uid != overflowUID:
		return caller{name: name}
	default:
		reason = "you are connected as " + name
	}
	return caller{name, status.Errorf(codes.PermissionDenied,
		"only root and the node's user may do this, but %s; use sudo, or open the SSH tunnel as root, or pass the contents of %s as %s (command), as a bearer token (HTTP) or as /#token=TOKEN (console)",
		reason, c.file, config.AdminTokenEnv)}
}

// serveTokenPath returns an empty body to a caller who needs no token.
func (c *credentials) serveTokenPath(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	if callerFrom(r.Context()).refusal != nil {
		fmt.Fprint(w, c.file)
	}
}
