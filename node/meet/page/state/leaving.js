// @ts-check
// What a host leaves behind or cuts short when they go, and what they can do about it first.
import { t } from "../../../web/page/i18n.js";
import { lockKeys } from "./lock.js";
import { runTask } from "./loop/tasks.js";
import { isRecording, isStreaming, runningOutputs } from "./outputs.js";
import { describeRestrictions, knocking } from "./waitingroom.js";

/** @import { State } from "./moderation.js" */

/**
 * Reports whether the user is the last host, and would abandon participants, a recording or a restriction. Groups may
 * have participants, and hosts, that the page does not see.
 * @param {Readonly<State>} state
 */
export function abandonsMeeting(state) {
  const { self, participants, recovering } = state.call.room;
  const others = [...participants.values()].filter(({ identity }) => identity !== self.identity);
  if (!self.role || recovering || others.some(({ role }) => role)) return false;
  return others.length > 0 || state.groupsOpen || pendingForHosts(state).length > 0
    || describeRestrictions(state.status) !== "";
}

/**
 * Returns a sentence for each thing that runs or waits, and needs a host.
 * @param {Readonly<State>} state
 */
export function pendingForHosts(state) {
  const n = knocking(state.status.waiting).length;
  return [...runningOutputs(state), ...n ? [t("pendingVisitors", { n })] : []];
}

/** @param {State} state */
export const endMeeting = (state) => runTask(state, ({ client }) => client.post("/end"));

/** @param {State} state */
export function unlock(state) {
  lockKeys(state, false);
  runTask(state, ({ client }) => client.post("/lock", { on: false }));
}

/**
 * Stops the recording, the stream and the transcript. Subtitles continue.
 * @param {State} state
 */
export function stopOutputs(state) {
  const { transcript, language } = state.call.transcription, recording = isRecording(state), streaming = isStreaming(state);
  runTask(state, async ({ client }) => {
    if (transcript) await client.post("/transcription", { on: true, language });
    if (recording) await client.post("/recording/stop");
    if (streaming) await client.post("/stream/stop");
  });
}
