package room

import (
	"net"
	"regexp"
	"testing"
	"testing/synctest"
	"time"

	"github.com/pion/stun/v4"

	"maille/bench/sim"
	"maille/node/signal"
	"maille/proto/livekit"
)

// An answer to a check from an ICE restart towards another node would make livekit-client 2.26.3 resend too early.
func TestForeignCheckBySDKVersion(t *testing.T) {
	for version, wantForeign := range map[string]bool{"2.26.0": true, "2.26.3": false} {
		synctest.Test(t, func(t *testing.T) {
			network := sim.New(1)
			ann := newRoomOn(t, network).join("ann", func(j *signal.Join) {
				j.SinglePC = true
				j.Client = &livekit.ClientInfo{Sdk: livekit.ClientInfo_JS, Browser: "chrome", Version: version}
			})
			offer := audioSDP("offer", "a=recvonly")
			ann.requests <- &livekit.SignalRequest{Message: &livekit.SignalRequest_Offer{Offer: offer}}
			answer := ann.await(t, "answer", func(m *livekit.SignalResponse) bool { return m.GetAnswer() != nil })
			attribute := func(name string) string {
				return regexp.MustCompile(`a=` + name + `:(\S+)`).FindStringSubmatch(answer.GetAnswer().Sdp)[1]
			}
			socket, err := network.Host("ann", "", "10.0.0.2").ListenPacket("udp4", "10.0.0.2:5000")
			if err != nil {
				t.Fatal(err)
			}
			defer socket.Close()
			answered := func(ufrag string) bool {
				check := stun.MustBuild(stun.TransactionID, stun.BindingRequest,
					stun.NewUsername(attribute("ice-ufrag")+":"+ufrag),
					stun.NewShortTermIntegrity(attribute("ice-pwd")))
				_, _ = socket.WriteTo(check.Raw, &net.UDPAddr{IP: net.IPv4(10, 0, 0, 1), Port: 7882})
				_ = socket.SetReadDeadline(time.Now().Add(time.Second))
				_, _, err := socket.ReadFrom(make([]byte, 1500))
				return err == nil
			}
			if foreign, own := answered("restarted"), answered("user"); foreign != wantForeign || !own {
				t.Errorf("%s: a foreign check is answered: %t, the client's own: %t", version, foreign, own)
			}
		})
	}
}
