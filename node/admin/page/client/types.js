// @ts-check
// The fields that the console reads of proto/admin and proto/sessions. A node omits those that are 0 or empty.

/** @typedef {number | string} Int64 a node sends it as a string */

/**
 * @typedef {object} Status
 * @property {string} self
 * @property {string} [leader]
 * @property {Int64} at_ms
 * @property {NodeStatus[]} [nodes]
 * @property {RoomStatus[]} [rooms]
 * @property {number} [rooms_total]
 * @property {Problem[]} [problems]
 * @property {string} [restart_risk]
 * @property {boolean} [closed]
 * @property {boolean} [restricted]
 * @property {boolean} [summary]
 * @property {number} [unhealthy_links]
 * @property {Cutover} [cutover]
 *
 * @typedef {object} Cutover
 * @property {{share?: number, rooms?: string[], scopes?: string[]}} [rule]
 * @property {number} [maille_rooms]
 * @property {number} [livekit_rooms]
 * @property {number} [split_rooms]
 * @property {boolean} [livekit_answers]
 * @property {boolean} [can_turn_off]
 * @property {string[]} [waiting_for]
 *
 * @typedef {object} NodeStatus
 * @property {string} name
 * @property {string} [region]
 * @property {string} state
 * @property {string} raft
 * @property {number} [participants]
 * @property {number} [cpu]
 * @property {number} [bits_in]
 * @property {number} [bits_out]
 * @property {Int64} [uptime_ms]
 * @property {boolean} [stale]
 * @property {boolean} [silent]
 * @property {string} [disk_error]
 * @property {string} [restart_risk]
 *
 * @typedef {{name: string, title?: string, participants?: number, serving?: {nodes?: string[]}[]}} RoomStatus
 * @typedef {{text: string, urgent?: boolean, node?: string, next?: string, kind?: string}} Problem
 * @typedef {{room?: {sid?: string, title?: string}, nodes?: {participants?: Participant[]}[]}} RoomDetails
 *   ui/room.js and state/travel.js read more of it
 * @typedef {{identity: string, name?: string, node: string, region: string}} Participant
 * @typedef {{node: string, refused?: string}} Cost ui/room.js reads more of it
 *
 * @typedef {import("../../../web/page/state/intervals.js").Interval} Interval
 * @typedef {Partial<Record<"participants" | "rooms" | "bits_in" | "bits_out" | "mean_cpu" | "max_cpu", number>>} ClusterLoad
 * @typedef {Interval & {load?: ClusterLoad, refused_joins?: number, unconnected_joins?: number}} TrendSample
 * @typedef {{samples?: TrendSample[], unreachable?: string[]}} Trends
 */

/**
 * @typedef {"UNRATED" | "GOOD" | "FAIR" | "POOR" | "FAILED"} Grade
 * @typedef {{quality?: Grade, cause?: string, culprit?: string}} Rating the quality is GOOD if it is omitted
 * @typedef {Rating & {start_ms: Int64, end_ms: Int64}} Span
 * @typedef {Rating & {poor_ms?: Int64, fair_ms?: Int64, worst?: Sample}} Finding
 * @typedef {{sampled_ms?: Int64, poor_ms?: Int64, rtt_sum_ms?: Int64, rtt_samples?: number}} Totals
 * @typedef {Record<string, string[]>} Coverage the nodes or regions that a result lacks, by reason
 *
 * @typedef {"up_loss_permille" | "down_loss_permille" | "rtt_ms" | "link_rtt_ms" | "up_kbps" | "down_kbps" |
 *   "estimate_kbps" | "layer_wanted" | "layer_sent" | "speaker_loss_permille" | "speaker_congested_percent" |
 *   "audio_gap_permille" | "link_loss_permille" | "link_repaired_permille" | "link_shed_permille" |
 *   "up_congested_percent" | "node_shed_level" | "node_stall_ms" | "node_cpu_percent"} Measurement
 * @typedef {Rating & Partial<Record<Measurement, number>> & Interval &
 *   {link_peer?: string, link_down?: boolean}} Sample
 *
 * @typedef {object} Leg a session's stay on one node
 * @property {Int64} start_ms
 * @property {string} [node]
 * @property {string} [region]
 * @property {string} [entry_node]
 * @property {string} [prefix]
 * @property {string} [transport]
 * @property {string} [dtls_version]
 * @property {string} [key_exchange]
 * @property {string} [placement_text]
 *
 * @typedef {object} Session
 * @property {string} sid
 * @property {string} [identity]
 * @property {string} [user]
 * @property {string} [user_name]
 * @property {string} [label]
 * @property {string} [room]
 * @property {string} [room_sid]
 * @property {string} [title]
 * @property {string} [node]
 * @property {Int64} start_ms
 * @property {Int64} end_ms
 * @property {boolean} [live]
 * @property {Rating & {text?: string}} [verdict]
 * @property {Totals} [totals]
 * @property {Span[]} [timeline]
 * @property {Finding[]} [findings]
 * @property {Leg[]} [legs]
 * @property {{name: string, duration_ms?: number}[]} [join_steps]
 * @property {{time_ms: Int64, text?: string}[]} [events]
 * @property {Record<string, string>} [client]
 * @property {number} [resumes]
 * @property {string} [join_failure]
 * @property {{text: string, crash?: boolean}} [ending]
 * @property {string} [trace_id]
 *
 * @typedef {object} Network
 * @property {string} prefix
 * @property {string[]} [regions]
 * @property {Totals} [totals]
 * @property {number} [sessions]
 * @property {number} [poor_sessions]
 * @property {number} [failed_joins]
 *
 * @typedef {object} User
 * @property {string} id
 * @property {string} [name]
 * @property {string} [email]
 * @property {boolean} [email_trusted]
 * @property {boolean} [colleague]
 * @property {boolean} [may_create]
 *
 * @typedef {{id: string, room: string, access: string, title?: string, owner?: string, owner_name?: string}} Meeting
 */

export {};
