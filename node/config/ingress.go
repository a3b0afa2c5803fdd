package config

import (
	"net/url"
	"slices"
	"strings"
)

// Ingress configures the ports on which encoders publish. A port of 0 is disabled.
type Ingress struct {
	RTMP        int    `yaml:"rtmp_port"`
	SRT         int    `yaml:"srt_port"`
	RTMPBaseURL string `yaml:"rtmp_base_url"`
	WHIPBaseURL string `yaml:"whip_base_url"`
}

var ingressFields = []Field{
	{
		Key: "ingress.rtmp_port", Example: "1935", ptr: func(c *Config) any { return &c.Ingress.RTMP },
		Doc: "TCP port for RTMP encoders. 0 disables it.",
	},
	{
		Key: "ingress.srt_port", Example: "7886", ptr: func(c *Config) any { return &c.Ingress.SRT },
		Doc: "UDP port for SRT encoders, which use the stream key of an RTMP ingress as their stream ID. 0 disables it.",
	},
	{
		Key: "ingress.rtmp_base_url", Example: "rtmp://meet.example.org/live", ptr: func(c *Config) any { return &c.Ingress.RTMPBaseURL },
		Doc: "URL that CreateIngress returns for RTMP, such as that of a load balancer. Empty means the\naddress of a node with an RTMP or SRT port.",
	},
	{
		Key: "ingress.whip_base_url", Example: "https://meet.example.org/w", ptr: func(c *Config) any { return &c.Ingress.WHIPBaseURL },
		Doc: "URL that CreateIngress returns for WHIP. Empty means /w at the signalling URL of this node.",
	},
}

func (v *validation) ingress() {
	check := func(key, value string, schemes ...string) {
		if u, err := url.Parse(value); value != "" && (err != nil || u.Host == "" || !slices.Contains(schemes, u.Scheme)) {
			v.invalid(key, "%q must be a URL that starts with %s://", value, strings.Join(schemes, ":// or "))
		}
	}
	check("ingress.rtmp_base_url", v.c.Ingress.RTMPBaseURL, "rtmp", "rtmps", "srt")
	check("ingress.whip_base_url", v.c.Ingress.WHIPBaseURL, "https", "http")
}
