// @ts-check
// Random IDs and nonces. crypto.randomUUID would need a secure origin.

/** Returns 128 bits as 32 hexadecimal digits. */
export const randomText = () =>
  Array.from(crypto.getRandomValues(new Uint8Array(16)), (byte) => byte.toString(16).padStart(2, "0")).join("");
