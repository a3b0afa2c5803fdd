package main

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"log/slog"

	"maille/mesh"
	"maille/node/config"
	"maille/node/config/migrate"
	"maille/node/config/migrate/soleserver"
)

// claimRedis fails if cfg starts a cluster of its own while another does so with the same Redis settings.
func claimRedis(ctx context.Context, redis migrate.Redis, cfg config.Config, log *slog.Logger) (release func(), err error) {
	if len(redis.Addresses) == 0 || !cfg.Standalone() {
		return func() {}, nil
	}
	id := sha256.Sum256(append([]byte("sole server"), cfg.GossipKeys[0]...)) // the key is unique, and survives restarts
	return soleserver.Claim(ctx, soleserver.Config{Redis: redis, ID: hex.EncodeToString(id[:16]), Dial: mesh.OS.DialContext, Log: log})
}
