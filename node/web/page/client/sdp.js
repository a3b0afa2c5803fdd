// @ts-check
// The settings that browsers offer only through SDP.
import { MUSIC_BITRATE, VOICE_BITRATE } from "./encodings.js";
import { platform } from "../browser/platform.js";

/** In kbit/s. From libwebrtc's own 300, a camera takes several seconds longer to become sharp. */
const START_BITRATE = 900;
/** In ms. A line on which signalling takes longer to connect would be flooded by START_BITRATE. */
const FAST_SETUP_LIMIT = 1000;

/** @param {string} sdp */
const sections = (sdp) => sdp.split(/^(?=m=)/m);

/**
 * Rewrites the media sections that contain a codec.
 * @param {string} sdp
 * @param {string} codec
 * @param {(section: string, payloadType: string, index: number) => string} rewrite
 */
function edit(sdp, codec, rewrite) {
  const rtpmap = new RegExp(`^a=rtpmap:(\\d+) ${codec}/`, "im");
  return sections(sdp).map((section, i) => {
    const payloadType = section.match(rtpmap)?.[1];
    return payloadType ? rewrite(section, payloadType, i) : section;
  }).join("");
}

/**
 * @param {string} section
 * @param {string} payloadType
 * @param {string} name
 * @param {number} value
 */
function withParameter(section, payloadType, name, value) {
  const prefix = `a=fmtp:${payloadType} `, line = section.split("\r\n").find((l) => l.startsWith(prefix));
  const others = line?.slice(prefix.length).split(";").filter((parameter) => !parameter.startsWith(`${name}=`)) ?? [];
  const changed = prefix + [...others, `${name}=${value}`].join(";");
  return line ? section.replace(line, changed) : `${section}${changed}\r\n`;
}

/** @param {string} payloadType */
const nack = (payloadType) => `a=rtcp-fb:${payloadType} nack\r\n`;

/**
 * @param {string} section
 * @param {string} payloadType
 */
const withNack = (section, payloadType) => (section.includes(nack(payloadType)) ? section : section + nack(payloadType));

/**
 * Browsers retransmit audio, but do not offer to.
 * @param {string} sdp
 */
export const localOffer = (sdp) => edit(sdp, "opus", withNack);

/**
 * Accepts the retransmissions and the stereo that the node offers.
 * @param {string} sdp
 * @param {string} offer
 */
export function localAnswer(sdp, offer) {
  const offered = sections(offer);
  return edit(sdp, "opus", (section, payloadType, i) => {
    if (offered[i].includes("sprop-stereo=1")) section = withParameter(section, payloadType, "stereo", 1);
    return offered[i].includes(nack(payloadType)) ? withNack(section, payloadType) : section;
  });
}

/**
 * @param {string} sdp
 * @param {number} setupMs how long signalling took to connect
 */
export function remoteAnswer(sdp, setupMs) {
  // Firefox ignores an audio encoding's maxBitrate, and has no start bitrate.
  if (platform.firefox) {
    return edit(sdp, "opus", (section, payloadType) =>
      withParameter(section, payloadType, "maxaveragebitrate", section.includes("maxaveragebitrate") ? MUSIC_BITRATE : VOICE_BITRATE));
  }
  if (setupMs > FAST_SETUP_LIMIT) return sdp;
  // A payload type must have the same parameters in all sections (RFC 8843 section 9.1.1), whichever each one sends.
  return ["VP8", "VP9", "AV1"].reduce((edited, codec) => edit(edited, codec, (section, payloadType) =>
    withParameter(section, payloadType, "x-google-start-bitrate", START_BITRATE)), sdp);
}

/**
 * The browser's track event does not suffice: it is not repeated when an m-line carries the next track of the same stream.
 * @param {string} offer
 * @returns {Map<string, string>} the sid of the track that the node sends on each mid
 */
export function offeredTracks(offer) {
  return new Map(sections(offer).flatMap((section) => {
    const mid = section.match(/^a=mid:(\S+)/m)?.[1], sid = section.match(/^a=msid:\S+ (TR_\S+)/m)?.[1];
    return mid && sid && !section.includes("a=inactive") ? [[mid, sid]] : [];
  }));
}
