package load

import (
	"net"
	"net/url"

	"github.com/pion/ice/v4"
	"github.com/pion/interceptor"
	"github.com/pion/sdp/v3"
	"github.com/pion/transport/v5/stdnet"
	"github.com/pion/webrtc/v4"

	"maille/bench/load/client"
	"maille/bench/load/mediaio"
)

const levelURI = "urn:ietf:params:rtp-hdrext:ssrc-audio-level"

// registerCodecs registers the codecs that browsers offer.
func registerCodecs(m *webrtc.MediaEngine) error {
	feedback := []webrtc.RTCPFeedback{
		{Type: webrtc.TypeRTCPFBGoogREMB},
		{Type: webrtc.TypeRTCPFBTransportCC},
		{Type: webrtc.TypeRTCPFBCCM, Parameter: "fir"},
		{Type: webrtc.TypeRTCPFBNACK},
		{Type: webrtc.TypeRTCPFBNACK, Parameter: "pli"},
	}
	if err := m.RegisterCodec(webrtc.RTPCodecParameters{PayloadType: 111, RTPCodecCapability: webrtc.RTPCodecCapability{
		MimeType: webrtc.MimeTypeOpus, ClockRate: 48000, Channels: 2, SDPFmtpLine: "minptime=10;useinbandfec=1",
		RTCPFeedback: []webrtc.RTCPFeedback{{Type: webrtc.TypeRTCPFBNACK}}, // livekit-client enables this too
	}}, webrtc.RTPCodecTypeAudio); err != nil {
		return err
	}
	for _, c := range []struct {
		mime, fmtp, repair string
		pt                 webrtc.PayloadType
	}{
		{webrtc.MimeTypeVP8, "", "apt=96", 96},
		{webrtc.MimeTypeVP9, "profile-id=0", "apt=98", 98},
		{webrtc.MimeTypeH264, "level-asymmetry-allowed=1;packetization-mode=1;profile-level-id=42e01f", "apt=108", 108},
	} {
		p := webrtc.RTPCodecParameters{PayloadType: c.pt, RTPCodecCapability: webrtc.RTPCodecCapability{
			MimeType: c.mime, ClockRate: 90000, SDPFmtpLine: c.fmtp, RTCPFeedback: feedback,
		}}
		if err := m.RegisterCodec(p, webrtc.RTPCodecTypeVideo); err != nil {
			return err
		}
		p.PayloadType, p.MimeType, p.SDPFmtpLine, p.RTCPFeedback = c.pt+1, webrtc.MimeTypeRTX, c.repair, nil
		if err := m.RegisterCodec(p, webrtc.RTPCodecTypeVideo); err != nil {
			return err
		}
	}
	return nil
}

// capabilities matches what newPeerConnection registers.
func (p *Plan) capabilities() *client.Capabilities {
	c := &client.Capabilities{
		Codecs:     map[string]string{"OPUS": "", "VP8": "", "VP9": "profile-id=0", "H264": "packetization-mode=1;profile-level-id=42e01f"},
		Extensions: []string{sdp.SDESMidURI, sdp.SDESRTPStreamIDURI, sdp.SDESRepairRTPStreamIDURI, sdp.TransportCCURI, client.DescriptorURI},
	}
	if !p.Steady {
		c.Extensions = append(c.Extensions, levelURI)
	}
	return c
}

// newPeerConnection returns a peer connection to server, whose media passes through conn.
func (p *participant) newPeerConnection(server string, conn *mediaio.Conn) (*webrtc.PeerConnection, error) {
	m, publishes := new(webrtc.MediaEngine), len(p.sources) > 0
	if err := registerCodecs(m); err != nil {
		return nil, err
	}
	if !p.run.plan.Steady {
		if err := m.RegisterHeaderExtension(webrtc.RTPHeaderExtensionCapability{URI: levelURI}, webrtc.RTPCodecTypeAudio); err != nil {
			return nil, err
		}
	}
	if err := webrtc.ConfigureSimulcastExtensionHeaders(m); err != nil {
		return nil, err
	}
	if publishes {
		if err := m.RegisterHeaderExtension(webrtc.RTPHeaderExtensionCapability{URI: client.DescriptorURI}, webrtc.RTPCodecTypeVideo); err != nil {
			return nil, err
		}
	}
	transportCC := webrtc.RTPHeaderExtensionCapability{URI: sdp.TransportCCURI}
	for _, kind := range []webrtc.RTPCodecType{webrtc.RTPCodecTypeVideo, webrtc.RTPCodecTypeAudio} {
		if err := m.RegisterHeaderExtension(transportCC, kind); err != nil {
			return nil, err
		}
	}
	reg := new(interceptor.Registry)
	reg.Add(conn)
	var s webrtc.SettingEngine
	s.SetICEMulticastDNSMode(ice.MulticastDNSModeDisabled)
	s.SetIncludeLoopbackCandidate(true)
	s.SetNetworkTypes([]webrtc.NetworkType{webrtc.NetworkTypeUDP4})
	if from := localAddress(server); from != nil {
		s.SetIPFilter(from.Equal) // limits each connection to one socket
	}
	s.DisableCloseByDTLS(true) // avoids a 200 ms wait under a mutex; see client.newAPI
	// mediaio.Keys can derive the keys only if this side is the DTLS client. This call sets the role for answers, and
	// client.Options.DTLSClient sets it for offers.
	if err := s.SetAnsweringDTLSRole(webrtc.DTLSRoleClient); err != nil {
		return nil, err
	}
	conn.Keys.Configure(&s)
	n, err := stdnet.NewNet()
	if err != nil {
		return nil, err
	}
	opened := func(s *mediaio.Socket) { p.receiver.addSocket(s, conn) }
	s.SetNet(mediaio.Network{Net: n, Conn: conn, Coalesced: !p.run.plan.Independent, Opened: opened})
	api := webrtc.NewAPI(webrtc.WithMediaEngine(m), webrtc.WithInterceptorRegistry(reg), webrtc.WithSettingEngine(s))
	pc, err := api.NewPeerConnection(webrtc.Configuration{})
	if err == nil {
		conn.Follow(pc)
	}
	return pc, err
}

// localAddress returns the source address that this machine uses to reach server, or nil. It sends no packets.
func localAddress(server string) net.IP {
	u, err := url.Parse(server)
	if err != nil {
		return nil
	}
	port := u.Port()
	if port == "" {
		port = "443"
	}
	c, err := net.Dial("udp4", net.JoinHostPort(u.Hostname(), port))
	if err != nil {
		return nil
	}
	defer c.Close()
	return c.LocalAddr().(*net.UDPAddr).IP
}
