// @ts-check

/**
 * The kinds of Refused that another node may not cause. A browser that reports being offline may reach a local network.
 */
export const NODE_FAILURES = ["unreachable", "offline", "busy", "silent", "blocked", "node"];
