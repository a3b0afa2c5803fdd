package main

import (
	"context"
	"io"
	"net/http"
	"os"
	"strings"

	"maille/node/admin"
	"maille/node/config"
)

const (
	// adminHost is the Host of requests to the admin port, which refuses other host names.
	adminHost = "localhost"
	// maxTokenRead limits how much is read of the token file and of its path, in bytes. It is PATH_MAX on Linux.
	maxTokenRead = 4096
)

// adminToken returns the token for the admin port at addr, or "" if this user needs none or cannot read it.
func adminToken(ctx context.Context, addr string) string {
	if token := strings.TrimSpace(os.Getenv(config.AdminTokenEnv)); token != "" {
		return token
	}
	res, err := adminGet(ctx, addr, admin.TokenPath, "")
	if err != nil {
		return "" // the call that follows reports the error
	}
	defer res.Body.Close()
	file, err := io.ReadAll(io.LimitReader(res.Body, maxTokenRead))
	if err != nil || res.StatusCode != http.StatusOK {
		return ""
	}
	return readToken(string(file), addr)
}

// readToken returns the contents of file only if they are a token for addr. Any user can listen on a free port and name
// any file.
func readToken(file, addr string) string {
	if info, err := os.Lstat(file); err != nil || !info.Mode().IsRegular() || info.Size() == 0 || info.Size() > maxTokenRead {
		return ""
	}
	b, err := os.ReadFile(file)
	if token := strings.TrimSpace(string(b)); err == nil && admin.TokenIsFor(token, addr) {
		return token
	}
	return ""
}

func adminGet(ctx context.Context, addr, path, token string) (*http.Response, error) {
	return adminRequest(ctx, http.MethodGet, addr, path, token)
}

// adminRequest requests a path of the admin port. It uses no proxy and follows no redirect, because either would receive
// the token.
func adminRequest(ctx context.Context, method, addr, path, token string) (*http.Response, error) {
	req, err := http.NewRequestWithContext(ctx, method, "http://"+addr+path, nil)
	if err != nil {
		return nil, err
	}
	req.Host = adminHost
	if token != "" {
		req.Header.Set("Authorization", "Bearer "+token)
	}
	return (&http.Transport{DisableKeepAlives: true}).RoundTrip(req)
}
