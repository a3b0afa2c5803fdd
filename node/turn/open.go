package turn

import (
	"errors"
	"fmt"
	"net"
	"time"

	"maille/node/feature"
	"maille/node/https"
	"maille/node/https/certificate"
	"maille/node/rtc"
)

// Open starts a Server on the TURN ports in the node's configuration. It relays to the engine's media ports and
// to the siblings'. secure is nil if the node has no HTTPS port.
func Open(d feature.Deps, engine *rtc.Engine, secure *https.Service, siblings *Siblings) (*Server, error) {
	t := d.Config.TURN
	cfg := Config{Password: d.Keys.RelayPassword, Media: engine.Media(), Peers: engine.Addresses, Log: d.Log, Refused: d.Refused, Faults: d.Faults}
	if secure != nil {
		cfg.Siblings, cfg.Net = siblings.Addresses, d.Net
		cfg.Shared, cfg.Handshakes = secure.TURN(), secure.Handshakes()
	}
	switch {
	case d.Config.TURNSharesHTTPSPort():
		t.TLS = 0
	case !d.Config.TURNTerminatesTLS():
	case secure != nil:
		cfg.Certificate = secure.TURNCertificate
	default:
		c, err := certificate.Load(t.Cert, t.Key, d.Log)
		if err != nil {
			return nil, fmt.Errorf("turn.cert and turn.key: %w; set them to the PEM files of a certificate and its private key, or set turn.tls_port to 0", err)
		}
		cfg.Certificate, cfg.Expiry = c.Get, func() time.Time {
			current, _ := c.Get(nil) // unlike Current, it notices a renewal while no client connects
			return current.Leaf.NotAfter
		}
	}
	var (
		opened []net.Listener
		err    error
	)
	listen := func(port int) (ln net.Listener) {
		if port == 0 || err != nil {
			return nil
		}
		if ln, err = d.Net.Listen("tcp", d.Config.BindAddr(port)); err == nil {
			opened = append(opened, ln)
		}
		return ln
	}
	cfg.TCP, cfg.TLS = listen(t.TCP), listen(t.TLS)
	if t.UDP != 0 && err == nil {
		cfg.UDP, err = d.Net.ListenPacket("udp", d.Config.BindAddr(t.UDP))
	}
	if err != nil {
		for _, ln := range opened {
			err = errors.Join(err, ln.Close())
		}
		return nil, err
	}
	s, err := New(cfg)
	if err != nil {
		return nil, err
	}
	d.Metrics(NewMetrics(s.Stats))
	return s, nil
}
