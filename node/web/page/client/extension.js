// @ts-check
// What another page may use of the call's client. See also state/extension.js, ui/extension.js and ../extension.js.
export { Attribute, KeyVersion, Reason, Source, Topic } from "./messages.js";
export { mayPublish, microphoneOff } from "./participant.js";
export { list } from "./regions.js";
export { serverTime } from "./servertime.js";
export { Session } from "./session.js";

/**
 * @typedef {import("./filetransfer.js").FileStore} FileStore
 * @typedef {import("./participant.js").Participant} Participant
 * @typedef {import("./session.js").Room} Room
 */
