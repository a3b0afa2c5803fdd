package subtitles

import (
	"strings"

	"maille/node/config"
	"maille/node/subtitles/asr"
)

// SpeechOptions describes the speech server that a node uses for rooms without a region limit. Its URL is empty if there
// is none.
func SpeechOptions(c config.Config) asr.Options {
	return speechOptions(c, c.Transcribe.URLFor(c.Region, nil))
}

func speechOptions(node config.Config, url string) asr.Options {
	c := node.Transcribe
	o := asr.Options{API: asr.OpenAI, URL: url, Proxy: node.OutboundProxy, Key: c.Key, Model: c.Model, Diarize: c.Diarize}
	if strings.HasPrefix(strings.ToLower(url), "ws") {
		o.API = asr.Kyutai
		if path, _, _ := strings.Cut(url, "?"); strings.HasSuffix(path, "/v1/realtime") {
			o.API = asr.Realtime
		}
	}
	return o
}
