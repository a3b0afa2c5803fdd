package pageserver

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
)

// A node must not send a user who signs in or out to a copy of the page on another origin.

const (
	signOutPath = signInPrefix + "signout"
	// signOutSize is in bytes, and fits a URL with an ID token.
	signOutSize = 64 << 10
)

// pagePath matches the paths of the page, with a query. Browsers read a backslash as a slash, and skip a tab.
var pagePath = regexp.MustCompile(`^/m/[\w/-]*(\?[\w=&%-]*)?$`)

func checkRedirect(r *http.Request, target string, providers []*url.URL) error {
	if !strings.HasPrefix(r.URL.Path, signInPrefix) {
		return fmt.Errorf("the node answered with a redirect, which only %s may do", signInPrefix)
	}
	if pagePath.MatchString(target) {
		return nil
	}
	u, err := url.Parse(target)
	if err != nil {
		return errors.New("the node redirects to a malformed URL")
	}
	atProvider := func(p *url.URL) bool {
		rest, ok := strings.CutPrefix(target, p.Scheme+"://"+p.Host)
		return ok && (rest == "" || rest[0] == '/' || rest[0] == '?')
	}
	if !slices.ContainsFunc(providers, atProvider) {
		return fmt.Errorf("the node redirects to %.100q; if that is your identity provider, name it with --provider",
			u.Scheme+"://"+u.Host)
	}
	return checkReturn(u.RawQuery, r.Host)
}

// checkReturn refuses a request to the identity provider that would not bring the user back to host. A request object
// (RFC 9101) could hide another address.
func checkReturn(rawQuery, host string) error {
	query, err := url.ParseQuery(rawQuery)
	if err != nil || query.Has("request") || query.Has("request_uri") {
		return errors.New("the node's request to the identity provider cannot be checked")
	}
	back := slices.Concat(query["redirect_uri"], query["post_logout_redirect_uri"])
	elsewhere := func(uri string) bool {
		return !strings.HasPrefix(uri, "https://"+host+"/") && !strings.HasPrefix(uri, "http://"+host+"/")
	}
	if len(back) == 0 || slices.ContainsFunc(back, elsewhere) {
		return fmt.Errorf("the identity provider would not return the user to %q; set meetings.url to that name", host)
	}
	return nil
}

// checkSignOut checks the URL in the body, to which the page navigates. It encodes the body again, because Go and a
// browser can read ambiguous JSON differently.
func checkSignOut(response *http.Response, providers []*url.URL) error {
	var body struct {
		Redirect string `json:"redirect"`
	}
	if err := json.NewDecoder(io.LimitReader(response.Body, signOutSize)).Decode(&body); err != nil {
		return fmt.Errorf("the node's response to a sign-out: %w", err)
	}
	if err := checkRedirect(response.Request, body.Redirect, providers); err != nil {
		return err
	}
	encoded, err := json.Marshal(body)
	_ = response.Body.Close()
	response.Body, response.ContentLength = io.NopCloser(bytes.NewReader(encoded)), int64(len(encoded))
	return err
}
