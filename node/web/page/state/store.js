// @ts-check
// Holds the state of a screen. Only transitions change it, and every change leads to a redraw.

/**
 * A transition is a pure function that edits a draft of the state. It may assign the properties of the state and of its
 * parts, such as state.chat.unread. Anything deeper, and every array, Map and Set, is shared with the previous state,
 * so it must be replaced instead of changed. Whatever has not changed keeps its identity, which a memo compares.
 * @template State
 * @template {unknown[]} [Args=[]]
 * @typedef {(state: State, ...args: Args) => unknown} Transition
 */

/**
 * Returns the state that follows a transition, and leaves the previous one as it is.
 * @template {object} State
 * @template {unknown[]} Args
 * @param {State} before
 * @param {Transition<State, Args>} transition
 * @param {Args} args
 * @returns {State}
 */
export function next(before, transition, ...args) {
  const draft = { ...before }, copies = /** @type {Partial<State>} */ ({});
  for (const name in before) {
    const part = before[name];
    if (part && Object.getPrototypeOf(part) === Object.prototype) draft[name] = copies[name] = { ...part };
  }
  transition(draft, ...args);
  for (const name in copies) {
    if (draft[name] === copies[name] && sameProperties(draft[name], before[name])) draft[name] = before[name];
  }
  return draft;
}

/** @type {(a: any, b: any) => boolean} */
function sameProperties(a, b) {
  const names = Object.keys(a);
  return names.length === Object.keys(b).length && names.every((name) => Object.is(a[name], b[name]));
}

/** @type {Set<() => void>} */
const observers = new Set();

/**
 * The renderer uses this, so a view may read any store without subscribing to it.
 * @param {() => void} observer called after each change of any store
 */
export function observeStores(observer) {
  observers.add(observer);
}

/** @template {object} State */
export class Store {
  #state;

  /** @param {State} initial */
  constructor(initial) {
    this.#state = initial;
  }

  /** @returns {Readonly<State>} */
  get state() { return this.#state; }

  /**
   * @template {unknown[]} Args
   * @param {Transition<State, Args>} transition
   * @param {Args} args
   */
  update(transition, ...args) {
    this.#state = next(this.#state, transition, ...args);
    for (const observer of observers) observer();
  }

  /**
   * The transition that only replaces properties.
   * @param {Partial<State>} changes
   */
  set(changes) {
    this.update((state) => Object.assign(state, changes));
  }
}
