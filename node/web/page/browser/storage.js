// @ts-check
// The browser's storage. A browser can block it, or have no space left. It then remembers nothing.

/** @param {() => Storage} storage even naming it throws if it is blocked */
const guarded = (storage) => ({
  /** @param {string} key */
  get(key) {
    try {
      return storage().getItem(`maille.${key}`);
    } catch {
      return null;
    }
  },
  /**
   * @param {string} key
   * @param {string} value
   * @returns {boolean} whether it is stored
   */
  set(key, value) {
    try {
      storage().setItem(`maille.${key}`, value);
      return true;
    } catch {
      return false;
    }
  },
  /** @param {string} key */
  remove(key) {
    try {
      storage().removeItem(`maille.${key}`);
    } catch { /* see above */ }
  },
  /** @returns {string[]} */
  keys() {
    try {
      return Object.keys(storage()).flatMap((key) => key.match(/^maille\.(.*)/s)?.[1] ?? []);
    } catch {
      return [];
    }
  },
});

/** For every tab and every later visit. */
export const memory = guarded(() => localStorage);

/** Survives a reload, and no other tab changes it. */
export const tabMemory = guarded(() => sessionStorage);
