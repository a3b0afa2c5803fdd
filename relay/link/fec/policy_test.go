package fec

import (
	"testing"
	"time"
)

// model is a fluid model of a link. Rates are in bytes per second.
type model struct {
	media, resent float64
	loss          float64
	cap, policer  float64 // 0 for none

	policy Policy
	link   Link
	now    int64
	ratio  float64
}

// run returns the mean ratio and loss rate.
func (m *model) run(seconds int) (meanRatio, meanLoss float64) {
	const perSecond, datagram = 5, 200
	steps := seconds * perSecond
	for range steps {
		rate, loss := (m.media+m.resent)*(1+m.ratio), m.loss
		if m.policer > 0 {
			loss = max(loss, 1-m.policer/rate)
		}
		l := &m.link
		l.RTT, l.Demand, l.Cap = 100*time.Millisecond, m.media, m.cap
		l.Sent += uint64(rate / perSecond)
		l.Parity += uint64((rate - m.media - m.resent) / perSecond)
		l.Resent += uint64(m.resent / perSecond)
		l.Lost += uint64(rate / perSecond / datagram * loss)
		l.Arrived += uint64(rate / perSecond / datagram * (1 - loss))
		m.now += 1000 * ms / perSecond
		m.ratio = m.policy.Update(*l, m.now)
		meanRatio += m.ratio / float64(steps)
		meanLoss += loss / float64(steps)
	}
	return meanRatio, meanLoss
}

func TestRatio(t *testing.T) {
	for name, c := range map[string]struct {
		model
		from, to float64
	}{
		"clean":              {model{media: 1e7}, 0, 0},
		"negligible loss":    {model{media: 1e8, loss: .0001}, 0, 0},
		"busy, 1%":           {model{media: 1e7, loss: .01}, .13, .15},
		"thin, 1%":           {model{media: 1e5, loss: .01}, .27, .29},
		"busy, 5%":           {model{media: 1e7, loss: .05}, .27, .29},
		"shared budget":      {model{media: 1e7, resent: 1e6, loss: .05}, .15, .17},
		"mostly audio":       {model{media: 1e5, resent: 8e4, loss: .03}, .11, .13},
		"heavy loss":         {model{media: 1e7, loss: .3}, .45, .5},
		"generous limit":     {model{media: 1e7, loss: .05, cap: 2e7}, .27, .29},
		"tight limit":        {model{media: 1e7, loss: .05, cap: 1.2e7}, .07, .09},
		"limit below demand": {model{media: 1e7, loss: .05, cap: 9e6}, 0, 0},
	} {
		c.run(10)
		if ratio, _ := c.run(60); ratio < c.from || ratio > c.to {
			t.Errorf("%s: ratio %.3f, want %v to %v", name, ratio, c.from, c.to)
		}
	}
}

func TestParityFollowsTheLoss(t *testing.T) {
	m := model{media: 1e6}
	m.run(60)
	m.loss = .05
	if ratio, _ := m.run(1); ratio < .1 {
		t.Errorf("ratio %.3f in the first second of loss", ratio)
	}
	m.run(10)
	m.loss = 0
	if m.run(11); m.ratio != 0 {
		t.Errorf("ratio %.3f 11 s after the last loss", m.ratio)
	}
}

func TestParityDoesNotSustainLossAtAPolicer(t *testing.T) {
	for _, policer := range []float64{1.01e6, 1.05e6, 1.1e6, 1.2e6} {
		m := model{media: 1e6, policer: policer, loss: .05}
		m.run(1)
		m.loss = 0
		m.run(10)
		if ratio, loss := m.run(300); loss > .002 || m.ratio > 0 {
			t.Errorf("policer at %v: mean ratio %.3f, loss %.3f", policer, ratio, loss)
		}
	}
}
