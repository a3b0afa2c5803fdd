package config

import (
	"cmp"
	"crypto/hmac"
	"crypto/sha1"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/goccy/go-yaml/ast"
)

const (
	// maxICEServers limits the number of servers given to clients. Browsers warn that more than a few slow down ICE.
	maxICEServers = 16
	// maxICEURLs limits the number of URLs per server.
	maxICEURLs = 8
)

// ICEServer is a STUN or TURN server for clients (RTCIceServer in WebRTC's API).
type ICEServer struct {
	// URLs are stun:, stuns:, turn: or turns: URLs (RFC 7064, RFC 7065).
	URLs []string `yaml:"urls"`
	// Username and Credential are for TURN. They are sent to every client.
	Username   string `yaml:"username"`
	Credential string `yaml:"credential"`
	// Secret is shared with a TURN server, and replaces Username and Credential. It is never sent to clients.
	Secret string `yaml:"secret"`
	// TTLS is the lifetime of the credentials that are derived from Secret, in seconds. 0 means defaultTURNTTL.
	TTLS uint32 `yaml:"ttl_s"`
}

// defaultTURNTTL is the default of LiveKit's server.
const defaultTURNTTL = 4 * time.Hour

// Login returns the username and credential for one client. With a Secret, they follow
// draft-uberti-behave-turn-rest-00, section 2.2. The username is sent in plaintext, so it contains only a hash of
// client.
func (s ICEServer) Login(client string, now time.Time) (username, credential string) {
	if s.Secret == "" {
		return s.Username, s.Credential
	}
	id := sha256.Sum256([]byte(client))
	username = fmt.Sprintf("%d:%x", now.Add(cmp.Or(time.Duration(s.TTLS)*time.Second, defaultTURNTTL)).Unix(), id[:8])
	mac := hmac.New(sha1.New, []byte(s.Secret))
	mac.Write([]byte(username))
	return username, base64.StdEncoding.EncodeToString(mac.Sum(nil))
}

// String omits the credential to keep it out of logs.
func (s ICEServer) String() string { return strings.Join(s.URLs, " ") }

// ICEServers is a list of servers.
type ICEServers []ICEServer

// set parses a sequence of mappings. Its errors never include values, which may be secret.
func (l *ICEServers) set(n ast.Node) error {
	*l = nil
	seq, ok := n.(*ast.SequenceNode)
	if !ok {
		return errors.New("must be a list of servers")
	}
	for i, v := range seq.Values {
		var s ICEServer
		err := pairs(v, func(key string, value ast.Node) (err error) {
			switch key {
			case "urls":
				s.URLs, err = list(value)
			case "username":
				s.Username, err = scalar(value)
			case "credential":
				s.Credential, err = scalar(value)
			case "secret":
				s.Secret, err = scalar(value)
			case "ttl_s":
				err = setNode(&s.TTLS, value)
			default:
				err = errors.New("unknown key; expected one of urls, username, credential, secret, ttl_s")
			}
			return err
		})
		if err != nil {
			return fmt.Errorf("entry %d: %w", i+1, err)
		}
		*l = append(*l, s)
	}
	return nil
}

// iceServers validates the servers as strictly as browsers do, because a single invalid server makes a browser reject
// the whole peer connection.
func (v *validation) iceServers() {
	const key = "ice_servers"
	if n := len(v.c.ICEServers); n > maxICEServers {
		v.invalid(key, "has %d servers; the maximum is %d", n, maxICEServers)
	}
	for i, s := range v.c.ICEServers {
		if n := len(s.URLs); n == 0 || n > maxICEURLs {
			v.invalid(key, "entry %d has %d urls, but must have 1 to %d", i+1, n, maxICEURLs)
		}
		turn := false
		for _, u := range s.URLs {
			// Leave the URL out of the error, because users sometimes put the password in it.
			if err := checkICEURL(u); err != nil {
				v.invalid(key, "entry %d has a URL that %v", i+1, err)
			}
			turn = turn || strings.HasPrefix(u, "turn")
		}
		if turn && s.Secret == "" && (s.Username == "" || s.Credential == "") {
			v.invalid(key, "entry %d is a TURN server and requires a username and a credential, or a secret", i+1)
		}
	}
}

// checkICEURL checks that s has the form scheme:host[:port][?transport=udp|tcp]. Only TURN URLs may have the query (RFC
// 7064, RFC 7065).
func checkICEURL(s string) error {
	scheme, rest, ok := strings.Cut(s, ":")
	if !ok || !slices.Contains([]string{"stun", "stuns", "turn", "turns"}, scheme) {
		return errors.New("does not start with one of the schemes stun, stuns, turn or turns")
	}
	addr, query, hasQuery := strings.Cut(rest, "?")
	if hasQuery && (strings.HasPrefix(scheme, "stun") || query != "transport=udp" && query != "transport=tcp") {
		return errors.New("has an invalid query: only ?transport=udp and ?transport=tcp are allowed, and only in a TURN URL")
	}
	host := addr
	if h, port, ok := cutPort(addr); ok {
		if n, err := strconv.ParseUint(port, 10, 16); err != nil || n == 0 {
			return errors.New("does not have a port between 1 and 65535")
		}
		host = h
	}
	if inner, ok := strings.CutPrefix(host, "["); ok {
		inner, ok = strings.CutSuffix(inner, "]")
		if !ok || !isIP(inner) {
			return errors.New("does not have a valid host")
		}
		return nil
	}
	if unspecified(host) || strings.ContainsFunc(host, func(r rune) bool {
		return !(r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' || r == '-' || r == '.')
	}) {
		return errors.New("does not have a valid host")
	}
	return nil
}

// cutPort splits host:port. An IPv6 host is in brackets.
func cutPort(addr string) (host, port string, ok bool) {
	host, port, ok = strings.CutLast(addr, ":")
	return host, port, ok && !strings.HasSuffix(port, "]")
}
