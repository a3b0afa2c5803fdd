// @ts-check
// What a view returns: a description of elements, as plain data. render.js makes the document match it.

/**
 * Attributes have their HTML names. One that is null, undefined or false is left out, except that aria-* spells false.
 * The others are:
 * - `key` tells siblings apart, so that an element follows its item through a list. It defaults to the ID.
 * - `onclick`, and any other `on` with an event type, is a handler.
 * - `class` can be a list, whose false entries are left out. `style` is an object of CSS properties.
 * - `value` and `checked` are enforced at every draw, so their handler must put the user's input into the state.
 *   A field with `defaultValue` or `defaultChecked` keeps the input itself, until its form is submitted.
 * - `connect` is called once, when the element is in the document. Its signal aborts when the element is removed.
 * - `sync` is called after every draw of the element, for what attributes cannot express, such as a video's track.
 * @typedef {{
 *   key?: string | number, id?: string, class?: string | unknown[], style?: Record<string, string | undefined>,
 *   connect?: (element: any, signal: AbortSignal) => void, sync?: (element: any) => void,
 *   [handler: `on${string}`]: ((event: any) => unknown) | undefined, [attribute: string]: unknown,
 * }} Props
 *
 * @typedef {{tag: string, props: Props, children: Child[]}} View
 * @typedef {{key: string, inputs: unknown[], view: () => View}} Memo
 * @typedef {View | Memo | string | number | boolean | null | undefined} Item strings are text, never markup; booleans,
 *   null, undefined and "" draw nothing
 * @typedef {Item | {[index: number]: Child, length: number}} Child an item, or a list of children
 */

/**
 * @param {string} tag
 * @param {Props} props
 * @param {Child[]} children
 * @returns {View}
 */
export const h = (tag, props = {}, ...children) => ({ tag, props, children });

/**
 * Skips a view, and the comparison of its elements, while its inputs are identical. Use it in long lists. The view and
 * its handlers must read nothing else that can change.
 * @param {string} key
 * @param {unknown[]} inputs
 * @param {() => View} view always returns the same tag
 * @returns {Memo}
 */
export const memo = (key, inputs, view) => ({ key, inputs, view });
