package config

import (
	"strings"
	"testing"
)

func TestHTTPS(t *testing.T) {
	const shared = "turns:meet.example.org:443?transport=tcp"
	on := HTTPS{Domain: "meet.example.org", Port: 443}
	for name, c := range map[string]struct {
		https            HTTPS
		turn             TURN
		url, relays, err string
	}{
		"only a domain":     {https: on, url: "wss://meet.example.org", relays: shared},
		"another port":      {https: HTTPS{Domain: "a.example", Port: 8443}, url: "wss://a.example:8443", relays: "turns:a.example:8443?transport=tcp"},
		"same TURN port":    {https: on, turn: TURN{TLS: 443}, relays: shared},
		"other TURN domain": {https: on, turn: TURN{TLS: 443, Domain: "t.example"}, relays: "turns:t.example:443?transport=tcp"},
		"other TURN port":   {https: on, turn: TURN{TLS: 5349}, relays: "turns:meet.example.org:5349?transport=tcp " + shared},
		"external TLS":      {turn: TURN{TLS: 5349, Domain: "t.example", ExternalTLS: true}, relays: "turns:t.example:443?transport=tcp"},
		"shared settings":   {https: HTTPS{Port: 7880, Email: "ops@example.org", ACMEURL: "https://ca.example/dir"}},

		"external TLS without a port":    {turn: TURN{ExternalTLS: true}, err: "turn.tls_port is not set"},
		"external TLS without a domain":  {turn: TURN{TLS: 5349, ExternalTLS: true}, err: "turn.domain is not set"},
		"external TLS on the HTTPS port": {https: on, turn: TURN{TLS: 443, Domain: "t.example", ExternalTLS: true}, err: "already used by turn.tls_port"},
		"signalling port":                {https: HTTPS{Domain: "a.example", Port: 7880}, err: "already used by ports.signal"},
		"no port":                        {https: HTTPS{Domain: "a.example"}, err: "https.port 0"},
		"URL as domain":                  {https: HTTPS{Domain: "https://a.example", Port: 443}, err: "is not a host name"},
		"wildcard":                       {https: HTTPS{Domain: "*.a.example", Port: 443}, err: "is not a host name"},
		"address":                        {https: HTTPS{Domain: "192.0.2.1", Port: 443}, err: "is not a host name"},
		"files without a domain":         {https: HTTPS{Cert: "a", Key: "b"}, err: "https.domain is not set"},
		"no key":                         {https: HTTPS{Domain: "a.example", Port: 443, Cert: "a"}, err: "https.key is not set"},
		"no TURN certificate":            {https: on, turn: TURN{TLS: 443, Key: "b"}, err: "turn.cert is not set"},
		"email":                          {https: HTTPS{Email: "Ops <ops@example.org>"}, err: "is not an email address"},
		"ACME without TLS":               {https: HTTPS{ACMEURL: "http://ca.example"}, err: "https.acme_url must be"},
	} {
		cfg := valid()
		cfg.PublicURL, cfg.Ports, cfg.HTTPS, cfg.TURN = "", Default().Ports, c.https, c.turn
		err := cfg.Validate()
		if (err == nil) != (c.err == "") || err != nil && !strings.Contains(err.Error(), c.err) {
			t.Errorf("%s: error %v, want %q", name, err, c.err)
		}
		if got := strings.Join(cfg.TURNURLs(), " "); err == nil && got != c.relays {
			t.Errorf("%s: TURN URLs %q, want %q", name, got, c.relays)
		}
		if got := cfg.SignalURL(); c.url != "" && got != c.url {
			t.Errorf("%s: signalling URL %q, want %q", name, got, c.url)
		}
	}
}
