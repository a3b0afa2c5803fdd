// @ts-check
// The URL fragment holds all of a view's parameters, so that it can be sent to a colleague.

/** @typedef {Record<string, string | undefined>} Params */

/**
 * Returns the fragment without its empty parameters.
 * @param {Params} params
 */
export const addressOf = (params) =>
  `#${new URLSearchParams(Object.entries(params).flatMap(([name, value]) => (value ? [[name, value]] : [])))}`;

/**
 * @param {string} hash
 * @returns {Params}
 */
export const paramsOf = (hash) => Object.fromEntries(new URLSearchParams(hash.slice(1)));
