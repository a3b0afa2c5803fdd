package minutes

import (
	"context"
	"log/slog"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/node/config"
	"maille/node/minutes/drafting"
	"maille/node/minutes/localmodel"
	"maille/node/models/endpoint"
	"maille/node/models/installer"
	"maille/node/util/redact"
)

// modelName takes the place of a chat server's URL.
const modelName = "the minutes model"

// ErrNoChat is the error of a node that cannot write any minutes.
var ErrNoChat = status.Error(codes.FailedPrecondition,
	"minutes are not configured; run `"+localmodel.InstallCommand+"` on each node, or set transcribe.minutes.url")

// Enabled reports whether a node has a chat server or the minutes model.
func Enabled(m config.Minutes) bool { return m.Enabled() || installer.Installed(m.ModelDir) }

// withModel makes the installed model the chat server of the node's own region, unless there is another server.
func withModel(c config.Config) config.Minutes {
	m := c.Transcribe.Minutes
	if !m.Enabled() && installer.Installed(m.ModelDir) {
		m.Regions = map[string]string{c.Region: modelName}
	}
	return m
}

func (s *Service) hasModel() bool { return s.cfg.Regions[s.region] == modelName }

// Check refuses minutes for a room with the given region limit if no node could write them. A node with the model
// assumes that the nodes in other regions have it too.
func (s *Service) Check(regions []string) error {
	switch {
	case !s.cfg.Enabled():
		return ErrNoChat
	case !s.hasModel() && s.cfg.URLFor(s.region, regions) == "":
		return endpoint.NoServer("transcribe.minutes", regions)
	}
	return nil
}

// Chat is the chat server, or the installed model, for the minutes of one meeting.
type Chat struct {
	drafting.Options
	// Name is for messages, and contains no secret.
	Name  string
	model *localmodel.Runtime // nil for a server
}

// OpenChat returns what a node uses for rooms without a region limit, or ErrNoChat. It waits while this process uses
// the model for something else. dial is for a server, and may be nil.
func OpenChat(ctx context.Context, c config.Config, dial endpoint.Dialer, log *slog.Logger) (*Chat, error) {
	return openChat(ctx, c, withModel(c).URLFor(c.Region, nil), dial, log)
}

func openChat(ctx context.Context, c config.Config, url string, dial endpoint.Dialer, log *slog.Logger) (*Chat, error) {
	m := c.Transcribe.Minutes
	switch url {
	case "":
		return nil, ErrNoChat
	case modelName:
		model, err := localmodel.Open(ctx, m.ModelDir, log)
		if err != nil {
			return nil, err
		}
		return &Chat{Options: model.Options(), Name: modelName, model: model}, nil
	}
	return &Chat{Name: redact.URL(url), Options: drafting.Options{
		URL: url, Dial: dial, Proxy: c.OutboundProxy, Key: m.Key, Model: m.Model, ContextTokens: int(m.ContextTokens),
		Guided: m.Guided,
	}}, nil
}

// Explain adds the cause to the error of a request, if the model has failed.
func (c *Chat) Explain(err error) error {
	if c.model == nil {
		return err
	}
	return c.model.Explain(err)
}

// Close stops the model.
func (c *Chat) Close() {
	if c.model != nil {
		c.model.Close()
	}
}
