package clip

import (
	"context"
	"fmt"
	"io"
	"math"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/pion/interceptor"
	"github.com/pion/rtcp"
	"github.com/pion/rtp"
	"github.com/pion/rtp/codecs"
	"github.com/pion/webrtc/v4"
)

// With -make, TestRecordVP9 records data/vp9.bin from Chromium. It needs chromium, ffmpeg and an idle machine:
//
//	go test ./bench/load/clip -run TestRecordVP9 -make -v
func TestRecordVP9(t *testing.T) {
	if !*makeClips {
		t.Skip("only with -make")
	}
	pictures := assemblePictures(t, capture(t))
	// Find a loop whose last four pictures have the same layers as the four pictures that precede the loop. The first
	// of the four must have all three spatial layers. Every reference and chain in both descriptors then stays valid on
	// each pass through the loop.
	const group = 4
	for start := group; start+recordedLoop <= len(pictures); start += group {
		end := start + recordedLoop
		before := shape(t, pictures[start-group:start])
		if strings.HasPrefix(before, "T0:012 ") && before == shape(t, pictures[end-group:end]) {
			t.Logf("%s, then in a loop %s", shape(t, pictures[:start]), shape(t, pictures[start:end]))
			t.Logf("kbit/s of the spatial layers in the loop: %d", bitrates(pictures[start:end]))
			if err := os.WriteFile("data/vp9.bin", pack([]clip{pictures[:start], pictures[start:end]}), 0o644); err != nil {
				t.Fatal(err)
			}
			return
		}
	}
	t.Fatalf("no part of the recording can loop; record again: %s", shape(t, pictures))
}

// assemblePictures returns the pictures starting at the first keyframe, with each layer frame as one RTP packet.
func assemblePictures(t *testing.T, packets []*rtp.Packet) (pictures clip) {
	t.Helper()
	var frame *rtp.Packet
	for i, p := range packets {
		if i > 0 && p.SequenceNumber != packets[i-1].SequenceNumber+1 {
			t.Fatal("a packet was lost; record again")
		}
		var d codecs.VP9Packet
		data, err := d.Unmarshal(p.Payload)
		if err != nil || frame == nil && !d.V { // padding, or before the keyframe
			continue
		}
		if d.B && (frame == nil || frame.Timestamp != p.Timestamp) {
			if frame != nil && !d.P {
				break // a second keyframe
			}
			pictures = append(pictures, nil)
		}
		if d.B {
			frame = p
		} else {
			frame.Payload, frame.Marker = append(frame.Payload, data...), p.Marker
		}
		if d.E {
			b, err := frame.Marshal()
			if err != nil || len(b) > math.MaxUint16 {
				t.Fatalf("a frame of %d bytes: %v", len(b), err)
			}
			pictures[len(pictures)-1] = append(pictures[len(pictures)-1], b)
		}
	}
	return pictures[:max(len(pictures)-1, 0)] // the last picture may be incomplete
}

func bitrates(pictures clip) (kbit [len(SVCSizes)]int) {
	for _, frames := range pictures {
		for layer, frame := range frames {
			kbit[layer] += len(frame)
		}
	}
	for layer, bytes := range kbit {
		kbit[layer] = bytes * 8 * 30 / len(pictures) / 1000
	}
	return kbit
}

// shape lists the temporal layer and the spatial layers of each picture, such as "T0:012 T2:01 ".
func shape(t *testing.T, pictures clip) string {
	t.Helper()
	var out strings.Builder
	for _, parts := range pictures {
		for i, part := range parts {
			var f layerFrame
			if err := f.parse(part); err != nil {
				t.Fatal(err)
			}
			if i == 0 {
				fmt.Fprintf(&out, "T%d:", f.TID)
			}
			fmt.Fprint(&out, f.SID)
		}
		out.WriteByte(' ')
	}
	return out.String()
}

const (
	// noisyCamera is an ffmpeg source with more detail than the bitrate allows, so the encoder drops the highest layer
	// in a third of the pictures.
	noisyCamera = "testsrc2=s=1280x720:r=30,noise=alls=12:allf=t"
	// recordedLoop is the number of pictures after which the camera input, and therefore the recording, repeats.
	recordedLoop = 60

	descriptorURI = "https://aomediacodec.github.io/av1-rtp-spec/#dependency-descriptor-rtp-header-extension"
	// warmUp lets the encoder's rate control settle before the keyframe that starts the clip.
	warmUp = 3 * time.Second
	// captureTime is how long to record after that keyframe. A slow machine encodes fewer than 30 frames per second.
	captureTime = 8 * time.Second
)

// capture returns the packets that Chromium sends after a keyframe request. Their only header extension is the dependency
// descriptor, with the ID descriptorID.
func capture(t *testing.T) (packets []*rtp.Packet) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	dir := t.TempDir()
	camera := filepath.Join(dir, "camera.y4m")
	out, err := exec.CommandContext(ctx, "ffmpeg", "-v", "error", "-f", "lavfi", "-i", noisyCamera, "-frames:v", fmt.Sprint(recordedLoop),
		"-pix_fmt", "yuv420p", camera).CombinedOutput()
	if err != nil {
		t.Fatalf("ffmpeg: %v: %s", err, out)
	}
	pc := newReceiver(t)
	defer pc.Close()
	type incoming struct {
		*webrtc.TrackRemote
		descriptor uint8
	}
	tracks := make(chan incoming, 1)
	pc.OnTrack(func(track *webrtc.TrackRemote, r *webrtc.RTPReceiver) {
		in := incoming{TrackRemote: track}
		for _, e := range r.GetParameters().HeaderExtensions {
			if e.URI == descriptorURI {
				in.descriptor = uint8(e.ID)
			}
		}
		tracks <- in
	})
	mux := http.NewServeMux()
	mux.Handle("GET /", http.FileServer(http.Dir("testdata")))
	mux.HandleFunc("POST /offer", func(w http.ResponseWriter, r *http.Request) {
		if err := answer(pc, w, r.Body); err != nil {
			t.Error(err)
			cancel()
		}
	})
	site := httptest.NewServer(mux)
	defer site.Close()
	browser := exec.CommandContext(ctx, "chromium", "--headless", "--no-sandbox", "--disable-gpu", "--no-first-run", "--disable-background-networking",
		"--disable-component-update", "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1",
		"--user-data-dir="+filepath.Join(dir, "profile"), "--remote-debugging-port=0", // keeps a headless browser running
		"--use-fake-ui-for-media-stream", "--use-fake-device-for-media-stream", "--use-file-for-fake-video-capture="+camera,
		"--allow-loopback-in-peer-connection", "--disable-features=WebRtcHideLocalIpsWithMdns", site.URL+"/camera.html")
	browser.Cancel = func() error { return browser.Process.Signal(os.Interrupt) } // so that Chromium stops its child processes
	if err := browser.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() { cancel(); _ = browser.Wait() }()
	var track incoming
	select {
	case track = <-tracks:
	case <-ctx.Done():
		t.Fatal("Chromium sent no video")
	}
	if track.descriptor == 0 {
		t.Fatal("Chromium did not offer the dependency descriptor")
	}
	read := func(d time.Duration) (packets []*rtp.Packet) {
		for until := time.Now().Add(d); time.Now().Before(until); {
			if err := track.SetReadDeadline(time.Now().Add(captureTime)); err != nil {
				t.Fatal(err)
			}
			p, _, err := track.ReadRTP()
			if err != nil {
				t.Fatal(err)
			}
			kept := &rtp.Packet{Header: rtp.Header{Version: 2, Marker: p.Marker, SequenceNumber: p.SequenceNumber, Timestamp: p.Timestamp}, Payload: p.Payload}
			kept.Extension, kept.ExtensionProfile = true, rtp.ExtensionProfileTwoByte
			if err := kept.SetExtension(descriptorID, p.GetExtension(track.descriptor)); err != nil {
				t.Fatal(err)
			}
			packets = append(packets, kept)
		}
		return packets
	}
	read(warmUp)
	if err := pc.WriteRTCP([]rtcp.Packet{&rtcp.PictureLossIndication{MediaSSRC: uint32(track.SSRC())}}); err != nil {
		t.Fatal(err)
	}
	return read(captureTime)
}

// newReceiver returns a peer connection on the loopback interface that accepts VP9 only.
func newReceiver(t *testing.T) *webrtc.PeerConnection {
	t.Helper()
	m, registry := new(webrtc.MediaEngine), new(interceptor.Registry)
	var s webrtc.SettingEngine
	s.SetIncludeLoopbackCandidate(true)
	s.SetIPFilter(net.IP.IsLoopback)
	for _, err := range []error{
		m.RegisterCodec(webrtc.RTPCodecParameters{PayloadType: 98, RTPCodecCapability: webrtc.RTPCodecCapability{
			MimeType: webrtc.MimeTypeVP9, ClockRate: 90000, SDPFmtpLine: "profile-id=0", RTCPFeedback: []webrtc.RTCPFeedback{{Type: "nack", Parameter: "pli"}},
		}}, webrtc.RTPCodecTypeVideo),
		m.RegisterHeaderExtension(webrtc.RTPHeaderExtensionCapability{URI: descriptorURI}, webrtc.RTPCodecTypeVideo),
		webrtc.ConfigureTWCCSender(m, registry),
	} {
		if err != nil {
			t.Fatal(err)
		}
	}
	pc, err := webrtc.NewAPI(webrtc.WithMediaEngine(m), webrtc.WithInterceptorRegistry(registry), webrtc.WithSettingEngine(s)).NewPeerConnection(webrtc.Configuration{})
	if err != nil {
		t.Fatal(err)
	}
	return pc
}

// answer answers Chromium's offer. It pins the bandwidth estimate, so that all three layers are active from the start.
func answer(pc *webrtc.PeerConnection, w io.Writer, r io.Reader) error {
	offer, err := io.ReadAll(r)
	if err != nil {
		return err
	}
	if err := pc.SetRemoteDescription(webrtc.SessionDescription{Type: webrtc.SDPTypeOffer, SDP: string(offer)}); err != nil {
		return err
	}
	made, err := pc.CreateAnswer(nil)
	if err != nil {
		return err
	}
	gathered := webrtc.GatheringCompletePromise(pc)
	if err := pc.SetLocalDescription(made); err != nil {
		return err
	}
	<-gathered
	_, err = fmt.Fprint(w, strings.Replace(pc.LocalDescription().SDP, "profile-id=0", "profile-id=0;x-google-start-bitrate=2000;x-google-min-bitrate=2000", 1))
	return err
}
