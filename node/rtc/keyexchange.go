package rtc

import (
	"slices"

	"github.com/pion/dtls/v4"
	"github.com/pion/dtls/v4/pkg/crypto/elliptic"
	"github.com/pion/dtls/v4/pkg/protocol"
	"github.com/pion/dtls/v4/pkg/protocol/extension"
	"github.com/pion/dtls/v4/pkg/protocol/handshake"
)

// groups are the key exchange groups, in order of preference. The first is the post-quantum hybrid, which requires
// DTLS 1.3. As the DTLS 1.3 server, pion selects the first that the client supports, and sends a HelloRetryRequest if
// the client has sent no key share for it.
var groups = []elliptic.Curve{elliptic.X25519MLKEM768, elliptic.X25519, elliptic.P256, elliptic.P384}

// offerGroups returns the options with which the node offers its groups as the DTLS client. A hybrid key share
// fragments the ClientHello, which some servers reject, such as Mbed TLS. Unless shareHybrid is set, the node therefore
// sends a share for X25519 only, and a server that supports the hybrid asks for it with a HelloRetryRequest.
func offerGroups(shareHybrid bool) []dtls.ClientOption {
	if shareHybrid {
		return []dtls.ClientOption{dtls.WithEllipticCurves(groups...)}
	}
	return []dtls.ClientOption{
		dtls.WithEllipticCurves(slices.Concat(groups[1:], groups[:1])...), // pion sends a share for the first
		dtls.WithClientHelloMessageHook(func(hello handshake.MessageClientHello) handshake.Message {
			for _, e := range hello.Extensions {
				if supported, ok := e.(*extension.SupportedGroups); ok {
					supported.Groups = groups // servers such as BoringSSL follow the client's order
				}
			}
			return &hello
		}),
	}
}

// KeyExchange describes the DTLS handshake that a client's media keys come from. It is zero before the handshake is
// complete. The values appear in metrics and in session history, and must not change.
type KeyExchange struct {
	Version string // of DTLS: "1.2" or "1.3"
	Group   string // "X25519MLKEM768", "X25519", "P-256" or "P-384"
}

var versionNames = map[protocol.Version]string{protocol.Version1_2: "1.2", protocol.Version1_3: "1.3"}

func keyExchangeOf(state *dtls.State) KeyExchange {
	return KeyExchange{versionNames[state.NegotiatedVersion()], state.NegotiatedGroup().String()}
}

// KeyExchanges returns every result that a handshake can have, from the most to the least preferred.
func KeyExchanges() (all []KeyExchange) {
	for _, version := range []protocol.Version{protocol.Version1_3, protocol.Version1_2} {
		for _, group := range groups {
			if version == protocol.Version1_3 || group != elliptic.X25519MLKEM768 {
				all = append(all, KeyExchange{versionNames[version], group.String()})
			}
		}
	}
	return all
}

var keyExchangeOrder = KeyExchanges()

// Weaker returns the less preferred of two results. It ignores one that is zero.
func (k KeyExchange) Weaker(other KeyExchange) KeyExchange {
	if slices.Index(keyExchangeOrder, other) > slices.Index(keyExchangeOrder, k) {
		return other
	}
	return k
}

// KeyExchange returns the result of the DTLS handshake, even after the connection has closed.
func (p *Peer) KeyExchange() (k KeyExchange) {
	locked(&p.transport.mu, func() { k = p.transport.keyExchange })
	return k
}
