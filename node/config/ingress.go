package config

// Ingress configures the ports on which encoders publish. A port of 0 is disabled.
type Ingress struct {
	RTMP        int    `yaml:"rtmp_port"`
	SRT         int    `yaml:"srt_port"`
	RTMPBaseURL string `yaml:"rtmp_base_url"`
	SRTBaseURL  string `yaml:"srt_base_url"`
	WHIPBaseURL string `yaml:"whip_base_url"`
}

var ingressFields = []Field{
	{
		Key: "ingress.rtmp_port", Example: "1935", ptr: func(c *Config) any { return &c.Ingress.RTMP },
		Doc: "TCP port for RTMP encoders. 0 disables it.",
	},
	{
		Key: "ingress.srt_port", Example: "7886", ptr: func(c *Config) any { return &c.Ingress.SRT },
		Doc: "UDP port for SRT encoders. 0 disables it.",
	},
	{
		Key: "ingress.rtmp_base_url", Example: "rtmp://meet.example.org/live", ptr: func(c *Config) any { return &c.Ingress.RTMPBaseURL },
		Doc: "URL that CreateIngress returns for RTMP. Empty means the address of this node.",
	},
	{
		Key: "ingress.srt_base_url", Example: "srt://meet.example.org:7886", ptr: func(c *Config) any { return &c.Ingress.SRTBaseURL },
		Doc: "URL at which encoders reach the SRT port. Empty means the address of this node.",
	},
	{
		Key: "ingress.whip_base_url", Example: "https://meet.example.org/w", ptr: func(c *Config) any { return &c.Ingress.WHIPBaseURL },
		Doc: "URL that CreateIngress returns for WHIP. Empty means the signalling URL of this node.",
	},
}
