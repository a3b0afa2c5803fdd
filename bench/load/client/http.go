package client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/pion/webrtc/v4"
)

// HTTP is a WHIP or WHEP client. The embedded Client receives the WHEP media but has no signalling connection. Close
// closes both.
type HTTP struct {
	*Client
	// Session is the session URL, and ETag identifies its ICE session.
	Session, ETag string
	http          *http.Client
}

// Publish sends audio and up to three VP8 encodings over WHIP to the endpoint at o.URL. If change is not nil, it can
// edit the offer.
func Publish(ctx context.Context, o Options, encodings, fps, size int, change func(sdp string) string) (*HTTP, *Published, error) {
	h, err := newHTTP(o)
	if err != nil {
		return nil, nil, err
	}
	video, _, err := h.newVP8(encodings)
	if err != nil {
		return nil, nil, errors.Join(err, h.Drop())
	}
	audio := &Published{c: h.Client}
	audio.SetLevel(20)
	t, err := webrtc.NewTrackLocalStaticRTP(webrtc.RTPCodecCapability{MimeType: webrtc.MimeTypeOpus}, "audio", "whip")
	audio.tracks = append(audio.tracks, t)
	if err == nil {
		err = errors.Join(audio.addSection(audio.tracks[0]), video.addSection(video.tracks[0]), h.post(ctx, change))
	}
	if err != nil {
		return nil, nil, errors.Join(err, h.Drop())
	}
	video.readAnswer()
	audio.readAnswer()
	video.start(func(i int) { video.video(i, time.Second/time.Duration(fps), size) })
	audio.start(func(int) { audio.audio() })
	return h, video, nil
}

// Watch receives one audio and one video track over WHEP.
func Watch(ctx context.Context, o Options) (*HTTP, error) {
	h, err := newHTTP(o)
	if err == nil {
		err = errors.Join(h.addSections(1, 1), h.post(ctx, nil))
	}
	if err != nil {
		return nil, errors.Join(err, h.Drop())
	}
	return h, nil
}

func newHTTP(o Options) (*HTTP, error) {
	api, err := newAPI(o)
	if err != nil {
		return nil, err
	}
	c := newClient(o)
	if c.pub, err = api.NewPeerConnection(webrtc.Configuration{}); err != nil {
		return nil, err
	}
	c.pub.OnTrack(c.onTrack)
	h := OverHTTP(o)
	h.Client = c
	return h, nil
}

// OverHTTP returns a client without a peer connection, for use with Do.
func OverHTTP(o Options) *HTTP {
	return &HTTP{Client: &Client{opts: o}, http: &http.Client{Transport: &http.Transport{DialContext: o.Dial, DisableKeepAlives: true}}}
}

// post sends the offer and applies the answer.
func (h *HTTP) post(ctx context.Context, change func(string) string) error {
	offer, err := h.pub.CreateOffer(nil)
	if err == nil {
		err = h.pub.SetLocalDescription(offer)
	}
	if err != nil {
		return err
	}
	if change != nil {
		offer.SDP = change(offer.SDP)
	}
	res, answer, err := h.Do(ctx, http.MethodPost, h.opts.URL, "application/sdp", offer.SDP, "")
	if err != nil {
		return err
	}
	if res.StatusCode != http.StatusCreated {
		return fmt.Errorf("client: HTTP %d: %s", res.StatusCode, answer)
	}
	at, err := res.Request.URL.Parse(res.Header.Get("Location"))
	if err != nil {
		return err
	}
	h.Session, h.ETag = at.String(), res.Header.Get("ETag")
	return h.pub.SetRemoteDescription(webrtc.SessionDescription{Type: webrtc.SDPTypeAnswer, SDP: answer})
}

// Any returns a received track whose MIME type has the given prefix, such as "video/", or nil.
func (c *Client) Any(mime string) *Received {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, r := range c.received {
		if strings.HasPrefix(r.Mime, mime) {
			return r
		}
	}
	return nil
}

// Restart restarts ICE, as a client does after a network change.
func (h *HTTP) Restart(ctx context.Context) error {
	offer, err := h.pub.CreateOffer(&webrtc.OfferOptions{ICERestart: true})
	if err == nil {
		err = h.pub.SetLocalDescription(offer)
	}
	if err != nil {
		return err
	}
	res, text, err := h.Do(ctx, http.MethodPatch, h.Session, "application/trickle-ice-sdpfrag", iceLines(offer.SDP), "*")
	if err != nil {
		return err
	}
	if res.StatusCode != http.StatusOK {
		return fmt.Errorf("client: PATCH: HTTP %d: %s", res.StatusCode, text)
	}
	h.ETag = res.Header.Get("ETag")
	answer := h.pub.CurrentRemoteDescription().SDP
	was, now := strings.Split(iceLines(answer), "\r\n"), strings.Split(iceLines(text), "\r\n")
	for i := range was {
		answer = strings.ReplaceAll(answer, was[i], now[i])
	}
	return h.pub.SetRemoteDescription(webrtc.SessionDescription{Type: webrtc.SDPTypeAnswer, SDP: answer})
}

// iceLines returns the first ICE credentials in an SDP.
func iceLines(sdp string) string {
	var out []string
	for _, key := range []string{"a=ice-ufrag:", "a=ice-pwd:"} {
		_, rest, _ := strings.Cut(sdp, key)
		value, _, _ := strings.Cut(rest, "\r\n")
		out = append(out, key+value)
	}
	return strings.Join(out, "\r\n")
}

// Do sends a request with the client's token. If ifMatch is empty, the If-Match header is omitted.
func (h *HTTP) Do(ctx context.Context, method, to, contentType, body, ifMatch string) (*http.Response, string, error) {
	r, err := http.NewRequestWithContext(ctx, method, to, strings.NewReader(body))
	if err != nil {
		return nil, "", err
	}
	r.Header.Set("Authorization", "Bearer "+h.opts.Token)
	if contentType != "" {
		r.Header.Set("Content-Type", contentType)
	}
	if ifMatch != "" {
		r.Header.Set("If-Match", ifMatch)
	}
	res, err := h.http.Do(r)
	if err != nil {
		return nil, "", err
	}
	defer res.Body.Close()
	b, err := io.ReadAll(res.Body)
	return res, string(b), err
}

// On returns the session URL with a different host, to simulate a load balancer routing the request there.
func (h *HTTP) On(host string) string {
	u, err := url.Parse(h.Session)
	if err != nil {
		return h.Session
	}
	u.Host = host
	return u.String()
}

// Close ends the session with a DELETE, and waits for all goroutines.
func (h *HTTP) Close(ctx context.Context) error {
	res, text, err := h.Do(ctx, http.MethodDelete, h.Session, "", "", "")
	if err == nil && res.StatusCode != http.StatusOK {
		err = fmt.Errorf("client: DELETE: HTTP %d: %s", res.StatusCode, text)
	}
	return errors.Join(err, h.Drop())
}
