// @ts-check
// What the views of polls and votes work with.

/** @import { Transition } from "../../../../web/page/state/store.js" */
/** @import { MeetingContext } from "../../state/context.js" */
/** @import { Agenda } from "../../state/polls/agenda.js" */
/** @import { PollsState } from "../../state/polls/polls.js" */

/**
 * @typedef {object} AgendaLoop the loop of the call or that of the settings
 * @property {Readonly<Agenda>} state
 * @property {<Args extends unknown[]>(transition: Transition<Agenda, Args>, ...args: Args) => void} update
 * @property {<Args extends unknown[]>(transition: Transition<Agenda, Args>, ...args: Args) => Promise<void>} perform
 *
 * @typedef {import("../call/handles.js").Handle<PollsState> & {context: MeetingContext, groupsOpen: () => boolean}} Polls
 *   in a call
 */

export {};
