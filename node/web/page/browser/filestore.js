// @ts-check
// Files that stay in this browser, in IndexedDB. Each call rejects if the browser blocks storage or has no space left.

const DATABASE = "maille", TABLE = "files";

/**
 * @param {IDBTransactionMode} mode
 * @param {(table: IDBObjectStore) => IDBRequest} operation
 * @returns {Promise<any>} the result, once the transaction is committed
 */
const transact = (mode, operation) => new Promise((resolve, reject) => {
  const opening = indexedDB.open(DATABASE);
  opening.onupgradeneeded = () => opening.result.createObjectStore(TABLE);
  opening.onerror = () => reject(opening.error);
  opening.onsuccess = () => {
    try {
      const transaction = opening.result.transaction(TABLE, mode), request = operation(transaction.objectStore(TABLE));
      transaction.oncomplete = () => resolve(request.result);
      transaction.onabort = () => reject(transaction.error);
    } catch (err) {
      reject(err);
    } finally {
      opening.result.close(); // this waits for the transaction
    }
  };
});

export const fileStore = {
  /**
   * @param {string} key
   * @returns {Promise<Blob | undefined>}
   */
  async get(key) {
    const bytes = await transact("readonly", (table) => table.get(key));
    return bytes && new Blob([bytes]);
  },
  /**
   * @param {string} key
   * @param {Blob} file
   */
  async set(key, file) {
    const bytes = await file.arrayBuffer(); // a private window of Safari cannot store a Blob
    await transact("readwrite", (table) => table.put(bytes, key));
  },
  /** @param {string} key */
  async delete(key) {
    await transact("readwrite", (table) => table.delete(key));
  },
};
