// The meeting page with random users, real audio devices, outages, slow links and a screen reader.
import chatDeletion from "./chat-deletion.mjs";
import codecChoice from "./codec-choice.mjs";
import companion from "./companion.mjs";
import drafts from "./drafts/act.mjs";
import everydayGestures from "./everyday-gestures.mjs";
import headset from "./headset.mjs";
import iceConsent from "./ice-consent.mjs";
import largeMeeting from "./large-meeting.mjs";
import outage from "./outage.mjs";
import randomUsers from "./random-users.mjs";
import screenReader from "./screen-reader.mjs";
import screenShare from "./screen-share.mjs";
import signLanguage from "./sign-language.mjs";

/** @type {import("../../lib/groups.mjs").Act[]} */
export default [
  largeMeeting,
  iceConsent,
  everydayGestures,
  signLanguage,
  headset,
  outage,
  chatDeletion,
  ...screenShare,
  ...codecChoice,
  screenReader,
  randomUsers,
  drafts,
  companion,
];
