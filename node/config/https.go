package config

// HTTPS configures the node's own TLS termination. It is enabled if Domain is set.
type HTTPS struct {
	Domain  string `yaml:"domain"`
	Port    int    `yaml:"port"`
	Cert    string `yaml:"cert"`
	Key     string `yaml:"key"`
	Email   string `yaml:"email"`
	ACMEURL string `yaml:"acme_url"`
}

var httpsFields = []Field{
	{
		Key: "https.domain", Example: "meet.example.org", ptr: func(c *Config) any { return &c.HTTPS.Domain },
		Doc: "Host name of this node. Setting it enables HTTPS. Without cert and key, the node obtains\nand renews its certificate by ACME, and thereby accepts the CA's terms of service.",
	},
	{
		Key: "https.port", Example: "443", ptr: func(c *Config) any { return &c.HTTPS.Port },
		Doc: "TCP port for signalling, the server API and TURN, all over TLS.",
	},
	{
		Key: "https.cert", Example: "/etc/maille/https.crt", ptr: func(c *Config) any { return &c.HTTPS.Cert },
		Doc: "PEM file with a certificate and its chain, to use instead of ACME. It is reloaded when it\nchanges.",
	},
	{
		Key: "https.key", Example: "/etc/maille/https.key", ptr: func(c *Config) any { return &c.HTTPS.Key },
		Doc: "PEM file with the certificate's private key.",
	},
	{
		Key: "https.email", Example: "ops@example.org", ptr: func(c *Config) any { return &c.HTTPS.Email },
		Doc: "Contact address for the ACME account. It is optional.",
	},
	{
		Key: "https.acme_url", Example: "https://acme.example.org/directory", ptr: func(c *Config) any { return &c.HTTPS.ACMEURL },
		Doc: "Directory URL of the ACME server. Empty means Let's Encrypt.",
	},
}
