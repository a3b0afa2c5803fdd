package rtc

import "testing"

func TestReplaysAreBounded(t *testing.T) {
	var c pathToClient
	now := int64(1e9)
	if c.allowReplay(replayBurst, false, now) {
		t.Error("a large replay was allowed although a smaller layer is available")
	}
	if !c.allowReplay(2*replayBurst, true, now) {
		t.Error("the first replay was refused")
	}
	if c.allowReplay(smallReplay+1, true, now) {
		t.Error("more than the burst at once")
	}
	if now += 1e8; !c.allowReplay(smallReplay, false, now) {
		t.Error("a small one is refused")
	}
	if now += 3e9; !c.allowReplay(replayBurst/2, false, now) || !c.allowReplay(replayBurst/2, true, now) {
		t.Error("refused after a pause")
	}
	now += 3e9
	c.short.Store(true)
	if !c.allowReplay(1000, true, now) {
		t.Error("refused on a link that was never congested")
	}
	c.pacer.set(50_000)
	if c.allowReplay(1000, true, now) {
		t.Error("allowed on a congested link")
	}
}
