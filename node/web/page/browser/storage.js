// @ts-check
// Storage that survives a reload, and that no other tab changes. A browser can block it, or have no space left.

export const tabMemory = {
  /** @param {string} key */
  get(key) {
    try {
      return sessionStorage.getItem(`maille.${key}`);
    } catch {
      return null;
    }
  },
  /**
   * @param {string} key
   * @param {string} value
   */
  set(key, value) {
    try {
      sessionStorage.setItem(`maille.${key}`, value);
    } catch { /* the choice lasts until the page closes */ }
  },
};
