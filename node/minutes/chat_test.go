package minutes

import (
	"errors"
	"log/slog"
	"os"
	"testing"

	"maille/node/config"
	"maille/node/models/installer"
)

func TestConfiguredChatServerTakesPrecedence(t *testing.T) {
	const url = "http://chat/v1"
	installed := t.TempDir()
	if err := os.Mkdir(installer.Current(installed), 0o755); err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		server    config.ModelServer
		dir, want string
	}{
		"nothing":        {},
		"not installed":  {dir: t.TempDir()},
		"installed":      {config.ModelServer{Key: "key"}, installed, modelName},
		"url":            {config.ModelServer{URL: url}, installed, url},
		"another region": {config.ModelServer{Regions: map[string]string{"lyon": url}}, installed, url},
	} {
		cfg := config.Config{Region: "paris", OutboundProxy: "http://proxy"}
		cfg.Transcribe.Minutes = config.Minutes{ModelServer: c.server, ModelDir: c.dir}
		chat, err := OpenChat(t.Context(), cfg, nil, slog.New(slog.DiscardHandler))
		if err != nil {
			if c.want != "" || !errors.Is(err, ErrNoChat) {
				t.Errorf("%s: %v", name, err)
			}
			continue
		}
		if chat.Name != c.want || (chat.Proxy+chat.Key == "") != (c.want == modelName) {
			t.Errorf("%s: %+v", name, chat)
		}
		chat.Close()
	}
}
