package migrate

import "maps"

// Redis says how LiveKit's servers reach the Redis through which they share rooms.
type Redis struct {
	// Addresses lists the server, the members of its cluster, or its sentinels. It is empty without Redis.
	Addresses          []string
	Username, Password string
	DB                 int64
	// SentinelMaster is empty unless Addresses lists sentinels.
	SentinelMaster, SentinelUsername, SentinelPassword string
	TLS                                                *RedisTLS // nil without TLS
}

// RedisTLS holds the settings in redis.tls.
type RedisTLS struct {
	ServerName, CAFile, CertFile, KeyFile string
	Insecure                              bool
}

func (t *translation) redis() {
	errs, reported := t.errs, maps.Clone(t.reported)
	r := Redis{Username: t.text("redis.username"), Password: t.text("redis.password")}
	switch sentinels, cluster := t.list("redis.sentinel_addresses"), t.list("redis.cluster_addresses"); {
	case len(sentinels) > 0:
		r.Addresses, r.DB, r.SentinelMaster = sentinels, t.number("redis.db"), t.text("redis.sentinel_master_name")
		r.SentinelUsername, r.SentinelPassword = t.text("redis.sentinel_username"), t.text("redis.sentinel_password")
	case len(cluster) > 0:
		r.Addresses = cluster
	case t.text("redis.address") != "":
		r.Addresses, r.DB = []string{t.text("redis.address")}, t.number("redis.db")
	}
	if t.flag("redis.tls.enabled") || t.flag("redis.use_tls") {
		r.TLS = &RedisTLS{
			ServerName: t.text("redis.tls.server_name"), Insecure: t.flag("redis.tls.insecure"),
			CAFile: t.text("redis.tls.ca_cert_file"), CertFile: t.text("redis.tls.client_cert_file"), KeyFile: t.text("redis.tls.client_key_file"),
		}
	}
	t.Redis, t.errs, t.reported = r, errs, reported // a node does not need these settings, so a mistake must not stop it
	if len(r.Addresses) > 0 {
		t.Notes = append(t.Notes, Note{
			Attention, "redis",
			"nodes do not form a cluster through Redis. Run one server, and join the others to it. Ingresses, SIP trunks and dispatch rules in Redis are not copied. See:  maille help migrate",
		})
	}
}
