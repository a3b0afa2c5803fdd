// The meeting service's screens, sign-in, effects, invitations, chat and subtitles.
import { standardSignIn } from "../gate/service-failover.mjs";
import backgroundsAndNames from "./backgrounds-and-names.mjs";
import chatPrivacy from "./chat-privacy.mjs";
import effects from "./effects.mjs";
import fullDisk from "./full-disk.mjs";
import invitation from "./invitation.mjs";
import lobby from "./lobby.mjs";
import privateChat from "./private-chat.mjs";
import screens from "./screens.mjs";
import speechEngine, { engineFailover } from "./speech-engine.mjs";
import subtitles from "./subtitles.mjs";
import transcriptEditor from "./transcript-editor.mjs";
import webinar from "./webinar.mjs";

/** @type {import("../../lib/groups.mjs").Act[]} */
export default [
  ...screens,
  { name: "subtitles", cases: subtitles },
  { name: "transcript-editor-chromium", cases: transcriptEditor("Chromium") },
  { name: "transcript-editor-firefox", cases: transcriptEditor("Firefox") },
  { name: "speech-engine", cases: speechEngine },
  engineFailover,
  standardSignIn,
  lobby,
  webinar,
  ...["chromium", "firefox"].flatMap((browser) => [effects(browser), invitation(browser), chatPrivacy(browser)]),
  fullDisk,
  privateChat,
  ...backgroundsAndNames,
];
