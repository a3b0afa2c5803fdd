package sizing

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"maille/bench/load/capacity"
	"maille/bench/load/clip"
	"maille/bench/load/script"
)

// The reference node is the Xeon of "Figures for capacity planning" in bench/RESULTS.md. Its two meeting sizes give the
// two unknowns: the cost of a participant, and that of a bit in either direction.
const (
	participantsPerCoreOf4, participantsPerCoreOf10 = 104 / 0.4, 60 / 0.5
	bitrateOf4, bitrateOf10                         = 1.7e6 + 0.7e6, 4.9e6 + 0.7e6 // to and from a client

	coresPerBit         = (1/participantsPerCoreOf10 - 1/participantsPerCoreOf4) / (bitrateOf10 - bitrateOf4)
	coresPerParticipant = 1/participantsPerCoreOf4 - coresPerBit*bitrateOf4
)

const (
	// DefaultCores and DefaultBandwidthMbit describe a common virtual machine.
	DefaultCores, DefaultBandwidthMbit = 8, 10_000
	// usefulCores is the limit that a node's busiest goroutine sets: see "Serial fraction" in bench/RESULTS.md.
	usefulCores = 12
)

// Machine describes the nodes of a plan, which are all alike.
type Machine struct {
	Cores         float64 `json:"cores"`
	BandwidthMbit float64 `json:"bandwidth_mbit"` // in each direction
	// Speed is the work that a core does, as a multiple of the reference node's.
	Speed float64 `json:"speed"`
	// Measured is false if Speed is the default. Basis says what Speed is derived from.
	Measured bool   `json:"measured"`
	Basis    string `json:"basis"`
}

// DefaultMachine returns the reference node. If cores is 0, it has DefaultCores.
func DefaultMachine(cores, bandwidthMbit float64) Machine {
	return Machine{
		Cores: cmp.Or(cores, DefaultCores), BandwidthMbit: bandwidthMbit, Speed: 1,
		Basis: "default figures from a 2.0 GHz Xeon, not a measurement of your node",
	}
}

// MeasuredMachine returns the node that a search has measured. If cores is 0, the node has as many as were in use at the
// largest size that passed. A search without metrics does not know that number, so it is taken to be cores.
func MeasuredMachine(r *capacity.Report, cores, bandwidthMbit float64) (Machine, error) {
	i := slices.IndexFunc(r.Steps, func(s capacity.Step) bool { return s.Participants == r.Participants })
	if i < 0 || r.Meetings <= 0 || r.Participants <= 0 || r.Steps[i].Mbit <= 0 {
		return Machine{}, errors.New("it has no size that passed; run maille bench capacity again")
	}
	step := r.Steps[i]
	used := cmp.Or(step.ServerCores, cores)
	if used <= 0 {
		return Machine{}, errors.New("the search ran without --metrics, so specify the measured node's cores with --cores")
	}
	layer := layerFor(script.Size{Height: uint32(step.Height)})
	published := newMedia("", clip.Bitrates).published(1<<layer) * float64(step.Participants)
	work := Machine{Speed: 1}.cores(usage{participants: step.Participants, toClients: step.Mbit * 1e6, fromClients: published}, 0)
	return Machine{
		Cores: cmp.Or(cores, used), BandwidthMbit: bandwidthMbit, Speed: work / used, Measured: true,
		Basis: fmt.Sprintf("measured: %s on %.3g cores", r.Capacity(), used),
	}, nil
}

func (m Machine) check() error {
	switch {
	case !(m.Cores >= 0.01 && m.Cores <= 1024):
		return errors.New("--cores must be between 0.01 and 1024")
	case !(m.BandwidthMbit >= 1 && m.BandwidthMbit <= 1e6):
		return errors.New("--bandwidth-mbit must be between 1 and 1000000")
	case !(m.Speed >= 1e-3 && m.Speed <= 1e3):
		return fmt.Errorf("the measured node has %.3g times the speed of the reference node; measure it again", m.Speed)
	}
	return nil
}

// cores returns the cores that u takes on m. relayCost is Assumptions.RelayCost.
func (m Machine) cores(u usage, relayCost float64) float64 {
	bits := u.toClients + u.fromClients + relayCost*(u.toNodes+u.fromNodes)
	return (coresPerParticipant*float64(u.participants)+coresPerBit*bits)/m.Speed + u.jobCores
}
