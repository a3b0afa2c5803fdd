package calendar

import (
	"errors"
	"sync"
	"time"
	_ "time/tzdata" // containers often have no zone database
)

const (
	zoneLimit = 64 // bytes
	// zoneCacheLimit exceeds the number of zones. A file system accepts any number of spellings for each.
	zoneCacheLimit = 1000
)

var errZone = errors.New("zone must be a time zone such as Europe/Paris")

// zoneCache spares the routes that pages poll the file that time.LoadLocation reads at each call.
var zoneCache = struct {
	mu    sync.Mutex // guards zones
	zones map[string]*time.Location
}{zones: make(map[string]*time.Location)}

func loadZone(name string) (*time.Location, error) {
	if name == "" || name == "Local" || len(name) > zoneLimit {
		return nil, errZone
	}
	zoneCache.mu.Lock()
	defer zoneCache.mu.Unlock()
	if zone, ok := zoneCache.zones[name]; ok {
		return zone, nil
	}
	zone, err := time.LoadLocation(name)
	if err != nil {
		return nil, errZone
	}
	if len(zoneCache.zones) >= zoneCacheLimit {
		clear(zoneCache.zones)
	}
	zoneCache.zones[name] = zone
	return zone, nil
}
