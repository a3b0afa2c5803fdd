package codec

import "errors"

const (
	// mandatoryDescriptor is the size of a descriptor without extended fields.
	mandatoryDescriptor = 3

	// These limits follow from the field widths in the AV1 RTP specification: 64 templates and 32 decode targets. The
	// bitstream uses two bits for the spatial layer and three for the temporal layer.
	maxTemplates     = 64
	maxDecodeTargets = 32
	maxSpatialIDs    = 4
	maxTemporalIDs   = 8
)

// ErrDescriptor means that a dependency descriptor is truncated, exceeds the limits of the
// specification or refers to an unknown structure.
var ErrDescriptor = errors.New("codec: invalid dependency descriptor")

// DTI is a decode target indication, which specifies whether a decode target needs a frame (AV1 RTP specification,
// table A.2).
type DTI uint8

const (
	NotPresent DTI = iota
	Discardable
	SwitchTo
	Required
)

// Structure is a template dependency structure. It is carried in the descriptor of a keyframe, and later descriptors
// refer to it (AV1 RTP specification, A.8.3).
type Structure struct {
	offset    uint8
	Targets   int // number of decode targets
	chains    int
	templates int
	layers    [maxTemplates]struct{ spatial, temporal uint8 }
	dtis      [maxTemplates][maxDecodeTargets]DTI

	// Layers holds the highest spatial and temporal layer of each decode target.
	Layers [maxDecodeTargets]struct{ Spatial, Temporal uint8 }
	// Width and Height hold the resolution of each spatial layer in pixels, or 0 if it is unknown.
	Width, Height [maxSpatialIDs]int
}

// Descriptor holds the dependency descriptor fields that a node needs for forwarding.
type Descriptor struct {
	Start, End bool // first or last packet of a frame in its spatial layer
	Frame      uint16
	// Structured is true if the descriptor contains a structure, which means that the frame is a keyframe.
	Structured        bool
	Spatial, Temporal uint8
	// Switch is true if a decoder may switch to this frame's layer at this frame.
	Switch bool
	// Lift is the mask of temporal layers that a decoder may switch up to after decoding this frame.
	Lift uint8
	// NeededAbove is true if a decode target of a higher spatial layer needs this frame.
	NeededAbove bool
	// Active is the mask of decode targets that the sender is producing. It is valid only if HasActive is true.
	Active    uint32
	HasActive bool
}

// ParseDescriptor parses a dependency descriptor (AV1 RTP specification, appendix A). known is the most recent
// structure, or nil. If the descriptor contains a new structure, it is written to fresh. On failure, ParseDescriptor
// returns ErrDescriptor and leaves fresh in an undefined state.
func ParseDescriptor(b []byte, known, fresh *Structure) (Descriptor, error) {
	r := bitReader{b: b}
	d := Descriptor{Start: r.flag(), End: r.flag()}
	template := uint8(r.get(6))
	d.Frame = uint16(r.get(16))
	var customDTIs bool
	s := known
	if len(b) > mandatoryDescriptor {
		d.Structured, d.HasActive = r.flag(), r.flag()
		customDTIs = r.flag()
		r.get(2) // skip the flags for custom frame diffs and chains; those fields come last and are unused
		if d.Structured {
			if !fresh.read(&r) {
				return d, ErrDescriptor
			}
			s = fresh
			d.Active = uint32(1<<s.Targets - 1)
		}
	}
	if s == nil || r.short {
		return d, ErrDescriptor
	}
	if d.HasActive {
		d.Active = r.get(s.Targets)
	} else if d.Structured {
		d.HasActive = true
	}
	i := int((template - s.offset) % maxTemplates)
	if i >= s.templates {
		return d, ErrDescriptor
	}
	d.Spatial, d.Temporal = s.layers[i].spatial, s.layers[i].temporal
	for target := range s.Targets {
		dti := s.dtis[i][target]
		if customDTIs {
			dti = DTI(r.get(2))
		}
		at := s.Layers[target]
		if dti == SwitchTo && at.Spatial == d.Spatial {
			d.Lift |= 1 << at.Temporal
		}
		d.NeededAbove = d.NeededAbove || dti != NotPresent && at.Spatial > d.Spatial
	}
	d.Switch = d.Lift&(1<<d.Temporal) != 0
	if r.short {
		return d, ErrDescriptor
	}
	return d, nil
}

// spatialLayers returns how many spatial layers a mask of decode targets spans.
func (s *Structure) spatialLayers(active uint32) (n uint8) {
	for target := range s.Targets {
		if active>>target&1 != 0 {
			n = max(n, s.Layers[target].Spatial+1)
		}
	}
	return n
}

// read parses a template dependency structure. It returns false if the structure exceeds the limits.
func (s *Structure) read(r *bitReader) bool {
	s.offset = uint8(r.get(6))
	s.Targets = int(r.get(5)) + 1
	highest, ok := s.readLayers(r)
	if !ok {
		return false
	}
	for i := range s.templates {
		for target := range s.Targets {
			s.dtis[i][target] = DTI(r.get(2))
		}
	}
	for range s.templates {
		for r.flag() { // frame diffs
			r.get(4)
		}
	}
	if s.chains = int(r.nonSymmetric(uint32(s.Targets) + 1)); s.chains > 0 {
		for range s.Targets {
			r.nonSymmetric(uint32(s.chains))
		}
		for range s.templates * s.chains {
			r.get(4)
		}
	}
	s.findTargets()
	s.Width, s.Height = [maxSpatialIDs]int{}, [maxSpatialIDs]int{}
	if r.flag() {
		for spatial := range highest + 1 {
			s.Width[spatial], s.Height[spatial] = int(r.get(16))+1, int(r.get(16))+1
		}
	}
	return !r.short
}

// readLayers reads the layer of each template, and returns the highest spatial layer.
func (s *Structure) readLayers(r *bitReader) (highest uint8, ok bool) {
	var spatial, temporal uint8
	for s.templates = 0; s.templates < maxTemplates; {
		s.layers[s.templates].spatial, s.layers[s.templates].temporal = spatial, temporal
		s.templates++
		switch r.get(2) {
		case 1:
			temporal++
		case 2:
			spatial, temporal = spatial+1, 0
		case 3:
			return spatial, true
		}
		if r.short || spatial >= maxSpatialIDs || temporal >= maxTemporalIDs {
			return 0, false
		}
	}
	return 0, false
}

// findTargets sets the layer of each decode target to the highest layer among its templates.
func (s *Structure) findTargets() {
	for target := range s.Targets {
		s.Layers[target].Spatial, s.Layers[target].Temporal = 0, 0
		at := &s.Layers[target]
		for i := range s.templates {
			if s.dtis[i][target] != NotPresent {
				at.Spatial = max(at.Spatial, s.layers[i].spatial)
				at.Temporal = max(at.Temporal, s.layers[i].temporal)
			}
		}
	}
}
