package signal

// Placement is the reason why a session is served in its region. The values are stored and appear in --json output.
type Placement string

const (
	PlacedByHint        Placement = "hint"        // the client asked for the region
	PlacedByCIDR        Placement = "cidr"        // region_cidrs lists the client's network
	PlacedByMeasurement Placement = "measured"    // the region has the lowest RTT from the client's network
	PlacedByExploration Placement = "exploring"   // the session measures whether the region is nearer
	PlacedByEntry       Placement = "entry"       // the client connected to a node in the region
	PlacedAsBefore      Placement = "previous"    // the client left a draining or overloaded node in the region
	PlacedByFallback    Placement = "fallback"    // the client failed to reach another node's media ports
	PlacedByResidency   Placement = "residency"   // the room is not allowed in the preferred region
	PlacedByCapacity    Placement = "unavailable" // the preferred region's nodes are full, draining or down
)
