// Package layer selects the simulcast or SVC layers of a video track that are forwarded to one subscriber. It picks the
// highest wanted layer that the publisher is sending, and switches layers only at packets where the stream remains
// decodable. Times are in nanoseconds on the clock of relay.Packet.Arrived.
//
// A subscriber receives only the frames that it needs to decode its spatial and temporal layer:
//   - With simulcast, it receives one encoding, and switches at a keyframe.
//   - With K-SVC (L3T3_KEY, the SDKs' default for VP9 and AV1 cameras), it receives the selected spatial layer, plus
//     the lower spatial layers of each keyframe. It switches at a keyframe.
//   - With full SVC (L3T3), it receives all spatial layers up to the selected one. It switches up at a keyframe, and
//     down at the next frame.
//
// During a switch, the subscriber keeps receiving the previous layer until the keyframe arrives.
//
// When a publisher suspends a simulcast layer and announces that, as Chromium does, subscribers fall back immediately.
// Otherwise they wait until the layer has timed out and a lower one has sent two more frames, so that a still screen
// keeps its resolution. They return when the layer has been active for 3 s.
//
// AV1 layers can be identified only from the dependency descriptor header extension, so all layers of a track without
// it are forwarded. Chromium needs the extension to decode AV1. A browser or WHEP player that does not negotiate it
// receives the backup codec, or else the lowest SVC layer.
package layer
