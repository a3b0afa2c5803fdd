package room

import (
	"maille/node/room/quirks"
	"maille/proto/livekit"
	"maille/proto/pagev130"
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

// respell applies pagev130.DowngradeResponse if the current connection needs it. That is not a quirk of the session,
// because a page can resume through an entry node of another release.
func (p *Participant) respell(m *livekit.SignalResponse) (following *livekit.SignalResponse) {
	if p.join.Client.GetPageMessages() {
		return nil
	}
	return pagev130.DowngradeResponse(m)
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
