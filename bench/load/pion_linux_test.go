package load

import (
	"testing"

	"github.com/pion/interceptor"
	"github.com/pion/interceptor/pkg/nack"
	"github.com/pion/rtcp"
	"github.com/pion/rtp"
)

// A publisher that offers RTX still retransmits packets unchanged on the original stream.
func TestPublisherRetransmitsWithoutRTX(t *testing.T) {
	responder, err := nack.NewResponderInterceptor()
	if err != nil {
		t.Fatal(err)
	}
	i, err := noRTXFactory{responder}.NewInterceptor("")
	if err != nil {
		t.Fatal(err)
	}
	defer i.Close()
	sent := make(chan rtp.Header, 2)
	w := i.BindLocalStream(&interceptor.StreamInfo{
		SSRC: 1, PayloadType: 96, SSRCRetransmission: 2, PayloadTypeRetransmission: 97, RTCPFeedback: []interceptor.RTCPFeedback{{Type: "nack"}},
	}, interceptor.RTPWriterFunc(func(h *rtp.Header, _ []byte, _ interceptor.Attributes) (int, error) {
		sent <- *h
		return 0, nil
	}))
	if _, err := w.Write(&rtp.Header{Version: 2, SSRC: 1, PayloadType: 96, SequenceNumber: 5}, []byte("picture"), nil); err != nil {
		t.Fatal(err)
	}
	<-sent
	request, err := (&rtcp.TransportLayerNack{MediaSSRC: 1, Nacks: []rtcp.NackPair{{PacketID: 5}}}).Marshal()
	if err != nil {
		t.Fatal(err)
	}
	r := i.BindRTCPReader(interceptor.RTCPReaderFunc(func(b []byte, a interceptor.Attributes) (int, interceptor.Attributes, error) {
		return copy(b, request), a, nil
	}))
	if _, _, err := r.Read(make([]byte, 100), nil); err != nil {
		t.Fatal(err)
	}
	if again := <-sent; again.SSRC != 1 || again.PayloadType != 96 || again.SequenceNumber != 5 {
		t.Errorf("%+v", again)
	}
}
