package sizing

import (
	"math"
	"math/rand/v2"
	"slices"
	"strconv"

	"maille/mesh/view"
)

const (
	// sampleParticipants is the size of the sample from which a participant's cost is estimated.
	sampleParticipants = 20_000
	// sampleRegions is large enough that guests rarely share a region, which is the case that relays the most.
	sampleRegions = 18
	// deviations is the allowance for an unlucky mix of meetings, in standard deviations.
	deviations = 3
)

// cost is the distribution of a participant's use of one resource.
type cost struct{ mean, variance float64 }

// of returns what n participants rarely exceed.
func (c cost) of(n int) float64 {
	return c.mean*float64(n) + deviations*math.Sqrt(c.variance*float64(n))
}

// demand is the cost of a participant's media, including relaying.
type demand struct{ cores, bitsIn, bitsOut cost }

// estimateDemand measures a sample of meetings, with one node in each region. It does not depend on the number of users.
func estimateDemand(a *Assumptions, machine Machine, severalRegions bool) demand {
	names := []string{"0"}
	for severalRegions && len(names) < sampleRegions {
		names = append(names, strconv.Itoa(len(names)))
	}
	regions := newRegions(names, a.rtt())
	for i := range regions {
		regions[i].nodes = 1
	}
	c, r := newCluster(regions, machine, a), rand.New(rand.NewPCG(2, 0))
	homes := slices.Repeat([]float64{1}, len(regions))
	var sample []site
	participants := 0
	for participants < sampleParticipants {
		from := a.drawMeeting(r, homes)
		sample = append(sample, c.traffic(&meeting{from: from, at: from})...) // the regions are alike, so any node can stand for one
		participants += len(from)
	}
	measure := func(resource func(usage) float64) (c cost) {
		for _, s := range sample {
			c.mean += resource(s.usage) / float64(participants)
		}
		for _, s := range sample {
			c.variance += math.Pow(resource(s.usage)-c.mean*float64(s.participants), 2) / float64(participants)
		}
		return c
	}
	return demand{cores: measure(c.cores), bitsIn: measure(usage.in), bitsOut: measure(usage.out)}
}

// load returns the load that a region's participants and jobs would put on a single machine.
func (d demand) load(m Machine, participants int, jobCores float64) view.Load {
	return view.Load{
		CPU:    (d.cores.of(participants) + jobCores) / m.Cores,
		BitsIn: d.bitsIn.of(participants), BitsOut: d.bitsOut.of(participants), Bandwidth: m.BandwidthMbit * 1e6,
	}
}

// jobs holds the meetings of a region that take more than their media.
type jobs struct{ recordings, subtitled int }

// jobs rounds up, because even a small town must be able to record the one meeting that matters.
func (a *Assumptions) jobs(participants int) jobs {
	meetings := float64(participants) / a.MeetingSizes.mean()
	return jobs{ceil(meetings * a.RecordedPercent / 100), ceil(meetings * a.SubtitlesPercent / 100)}
}

func (a *Assumptions) jobCores(participants int) float64 {
	j := a.jobs(participants)
	return float64(j.recordings)*a.RecordingCores + float64(j.subtitled)*a.SubtitleCores
}
