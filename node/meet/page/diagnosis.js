// @ts-check
// Turns the measurements of a connection test into findings that a help desk can act on. The texts load with the test.

/**
 * @typedef {object} Measurements
 * @property {string} [failure] the kind of error that prevented the connection
 * @property {string} [protocol] udp, tcp or turn
 * @property {number} [rtt] in ms
 * @property {number} [loss] of the packets sent, from 0 to 1
 * @property {number} [bitrate] sent, in bit/s
 * @property {number} [downlink] in bit/s
 */

/** A camera's lowest layer and a microphone, in bit/s. */
const MIN_BITRATE = 200_000;
/** A few small tiles and a shared screen, in bit/s. */
const MIN_DOWNLINK = 600_000;
/** From these values, the call's indicator shows a connection as fair. */
const LOSS_LIMIT = 0.02, RTT_LIMIT = 250;

/**
 * @param {Measurements} measurements
 * @returns {{verdict: "good" | "fair" | "failed", findings: string[]}}
 */
export function diagnose({ failure, protocol, rtt = 0, loss = 0, bitrate = 0, downlink = Infinity }) {
  if (failure) return { verdict: "failed", findings: [{ media: "media", blocked: "socket", silent: "socket", noWebRTC: "browser" }[failure] ?? "server"] };
  const faults = {
    relayed: protocol !== "udp", loss: loss >= LOSS_LIMIT, latency: rtt >= RTT_LIMIT, slow: !(bitrate >= MIN_BITRATE),
    downlink: downlink < MIN_DOWNLINK,
  };
  const findings = Object.entries(faults).filter(([, found]) => found).map(([name]) => name);
  return { verdict: findings.length ? "fair" : "good", findings };
}

export const strings = {
  en: {
    testRunning: "Testing with a pattern, not with your camera. Keep this tab in front for about 10 seconds.",
    testCopy: "Copy for the help desk", testReport: "Technical report",
    test_good: "Your connection is ready for the meeting.",
    test_fair: "You can join, but the quality may be reduced.",
    test_failed: "You cannot join from here at the moment.",
    finding_browser: "WebRTC is disabled in this browser. Use another one, or ask your help desk to enable it.",
    finding_server: "The server does not respond or is busy. Check your network and retry; if it persists, tell your help desk.",
    finding_socket: "A proxy or firewall blocks WebSocket connections. Ask your help desk to allow them to the server in the report.",
    finding_media: "A firewall blocks audio and video. Ask your help desk to allow the media addresses in the report, or try another network.",
    finding_relayed: "Audio and video take a detour, which can delay them. Ask your help desk to allow UDP to the media addresses in the report.",
    finding_loss: "Your connection loses packets. Use a cable, or move closer to the Wi-Fi.",
    finding_latency: "The server is slow to reach. If you use a VPN, ask your help desk to route the media addresses outside it.",
    finding_downlink: "Little video can be received. Pause downloads, or choose “Audio and screens only” under More.",
    finding_slow: "Little video could be sent. Pause uploads and close other applications, or join with your camera off.",
  },
  fr: {
    testRunning: "Test en cours avec une mire, sans votre caméra. Gardez cet onglet affiché environ 10 secondes.",
    testCopy: "Copier pour l’assistance", testReport: "Rapport technique",
    test_good: "Votre connexion est prête pour la réunion.",
    test_fair: "Vous pouvez participer, mais la qualité risque d’être réduite.",
    test_failed: "Vous ne pouvez pas participer d’ici pour le moment.",
    finding_browser: "WebRTC est désactivé dans ce navigateur. Utilisez-en un autre, ou demandez à l’assistance de l’activer.",
    finding_server: "Le serveur ne répond pas ou est occupé. Vérifiez votre réseau et réessayez. Si cela persiste, prévenez l’assistance.",
    finding_socket: "Un proxy ou un pare-feu bloque les connexions WebSocket. Demandez à l’assistance de les autoriser vers le serveur du rapport.",
    finding_media: "Un pare-feu bloque le son et la vidéo. Demandez à l’assistance d’autoriser les adresses média du rapport, ou changez de réseau.",
    finding_relayed: "Le son et la vidéo font un détour, ce qui peut les retarder. Demandez à l’assistance d’autoriser UDP vers les adresses média du rapport.",
    finding_loss: "Votre connexion perd des paquets. Utilisez un câble, ou rapprochez-vous du Wi-Fi.",
    finding_latency: "Le serveur est long à atteindre. Si vous utilisez un VPN, demandez à l’assistance d’en exclure les adresses média.",
    finding_downlink:
      "Peu de vidéo peut être reçue. Suspendez vos téléchargements, ou masquez les caméras dans le menu Plus.",
    finding_slow: "Peu de vidéo a pu être envoyée. Suspendez vos envois et fermez d’autres applications, ou participez sans caméra.",
  },
};
