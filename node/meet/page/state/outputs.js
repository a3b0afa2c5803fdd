// @ts-check
// The recording and the live stream, as hosts and co-hosts control them.
import { t } from "../../../web/page/i18n.js";
import { valuesOf } from "../../../web/page/state/drafts.js";
import { cue, ring } from "../../../web/page/state/extension.js";
import { groupOfRoom } from "./groups/room.js";
import { STATUS, command } from "./hoststatus.js";
import { updateCall } from "./loop/incall.js";
import { readAgain } from "./loop/polling.js";
import { saveDraft } from "./loop/tasks.js";
import { moderates } from "./role.js";

/** @import { Stream } from "./hoststatus.js" */
/** @import { State } from "./moderation.js" */

/**
 * @param {Readonly<State>} state
 * @returns {Stream}
 */
export const streamOf = ({ status }) => status.stream ?? { state: "off" };

/** @param {Readonly<State>} state */
export const isStreaming = (state) => !["off", "failed"].includes(streamOf(state).state);

/**
 * The room reports a change sooner, but takes a stream for a recording, and knows nothing of another room's.
 * @param {Readonly<State>} state
 */
export const isRecording = (state) =>
  (isStreaming(state) || groupOfRoom(state.call.room.name) ? Boolean(state.status.recording) : state.call.room.recording);

/**
 * Returns what hosts must know about the stream.
 * @param {Readonly<State>} state
 * @returns {"" | "streamFailed" | "streamRetrying" | "streamPaused" | "streamContinues"} the key of a text
 */
export function streamWarning(state) {
  const { status: { locked, waiting }, knownFailure } = state, { state: phase, id, closed, paused } = streamOf(state);
  if (!moderates(state)) return "";
  if (paused) return "streamPaused";
  if (closed || isStreaming(state) && (locked || waiting.some(({ held }) => held))) return "streamContinues";
  return phase === "retrying" ? "streamRetrying" : phase === "failed" && id !== knownFailure ? "streamFailed" : "";
}

/**
 * An interruption stays until it is dismissed or a recording starts, because a host who is presenting looks at another
 * window. One from before the call is not reported, and neither is a failed stream.
 * @param {State} state with a new status
 * @param {Readonly<State>} before
 */
export function reportOutputs(state, before) {
  const { interrupted_recording: id = "", stream } = state.status;
  if (before.known && id !== (before.status.interrupted_recording ?? "")) state.interruption = id;
  if (!before.known && stream?.state === "failed") state.knownFailure = stream.id ?? "";
  if (state.interruption && state.interruption !== before.interruption) updateCall(state, ring);
  if (streamWarning(state) && streamWarning(state) !== streamWarning(before)) updateCall(state, cue, "knock");
}

/** @param {State} state */
export function dismissInterruption(state) {
  state.interruption = "";
}

/** @param {State} state */
export function dismissStreamFailure(state) {
  state.knownFailure = streamOf(state).id ?? "";
}

/**
 * Returns a sentence for each thing that stores the meeting or shows it to the public.
 * @param {Readonly<State>} state
 */
export const runningOutputs = (state) => [
  isRecording(state) && t("pendingRecording"), isStreaming(state) && t("pendingStream"),
  state.call.transcription.transcript && t("pendingTranscript"),
].flatMap((sentence) => sentence || []);

/**
 * @param {State} state
 * @param {boolean} on
 */
export const setRecording = (state, on) => command(state, on ? "/recording/start" : "/recording/stop");

/**
 * A key is meant for one server, so the user is asked if the operator has changed the list.
 * @param {Readonly<State>} state
 */
export function streamForm(state) {
  const { servers = [] } = streamOf(state);
  return { key: "stream", stored: { server: servers[0] ?? "", key: "" }, audience: servers.join(" ") };
}

/** @param {State} state */
export function startStream(state) {
  const destination = valuesOf(state, streamForm(state));
  saveDraft(state, streamForm, ({ client }) => client.post("/stream/start", destination), (later) => readAgain(later, STATUS));
}

/** @param {State} state */
export const continueStream = (state) => command(state, "/stream/continue");

/** @param {State} state */
export const stopStream = (state) => command(state, "/stream/stop");
