package room

import (
	"maille/node/room/quirks"
	"maille/proto/livekit"
)

// This file handles the built-in page's extensions of the protocol (livekit/page.proto).

// pageFeatures returns nil for other clients.
func (p *Participant) pageFeatures() *livekit.PageFeatures {
	if !p.quirks.Has(quirks.DataReceipts) {
		return nil
	}
	requests := p.quirks.Has(quirks.PageExtensions)
	return &livekit.PageFeatures{
		SharedAudio: requests, FullRoster: requests && (p.list.shortRoster || p.list.audience),
		DataReceipts: true, RecordsChat: true,
	}
}

func (p *Participant) shareAudio(enabled bool) {
	adds := p.subscriber.ShareAudio(enabled)
	p.subscriber.Update()
	if adds && !p.single() {
		p.negotiate() // the page hears nobody until then
	}
}

func (p *Participant) sendFullRoster() {
	if p.list.shortRoster {
		p.list.shortRoster = false
		_, here := p.room.participantView.Everything(p.member().Info, p.list.viewer())
		p.sendUpdates(here)
	}
}
