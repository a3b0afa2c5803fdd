package config

import (
	"errors"
	"strings"
)

// devManaged lists the settings that `maille dev` chooses for each of its nodes, with the reason. A key that ends with
// a dot matches its whole section.
var devManaged = []struct{ key, why string }{
	{"name", "maille dev names each node after its region; set the regions with --regions"},
	{"cluster", "maille dev creates its own cluster"},
	{"region", "maille dev runs one node per region; set the regions with --regions"},
	{"data_dir", "maille dev starts without rooms and deletes its data on exit"},
	{"certs_dir", "maille dev generates its own certificates"},
	{"bind", "maille dev only listens on loopback, because anyone can sign tokens with its keys"},
	{"signal_bind", "maille dev only listens on loopback, because anyone can sign tokens with its keys"},
	{"advertise_extra", "maille dev is only reachable from this machine"},
	{"advertise_stun", "maille dev is only reachable from this machine"},
	{"advertise", "maille dev is only reachable from this machine"},
	{"public_url", "each maille dev node has its own URL"},
	{"ports.", "maille dev runs several nodes, and each needs its own ports"},
	{"admin", "maille dev runs several nodes, and each needs its own port"},
	{"seeds", "maille dev connects its nodes automatically"},
	{"bootstrap_expect", "maille dev starts one node for each region in --regions"},
	{"bandwidth_mbit", "all maille dev nodes share this machine's network"},
}

// CheckDev returns an *Error for each setting in c that `maille dev` does not support because it is specific to one
// node. Settings left at their default, as in the sample file, are ignored.
func (c Config) CheckDev() error {
	var errs []error
	d := Default()
	for _, s := range devManaged {
		for _, f := range fields {
			if (f.Key == s.key || strings.HasSuffix(s.key, ".") && strings.HasPrefix(f.Key, s.key)) && !equalIn(f, &c, &d) {
				errs = append(errs, &Error{Origin: c.origin[f.Key], Text: f.Key + " only applies to maille serve: " + s.why})
			}
		}
	}
	return errors.Join(errs...)
}
