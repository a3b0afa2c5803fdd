// @ts-check
// What the camera's filter puts behind the user. The device model only knows whether the filter is on, so a change
// from one background to another leaves the camera open.
import { memory } from "../../browser/storage.js";
import { Store } from "../../state/store.js";
import { imageSource } from "./imagesource.js";
import { SCENES } from "./scenes.js";

/**
 * @typedef {{url: string, name: string}} BrandBackground one of the organisation's
 *
 * @typedef {object} State
 * @property {string} chosen BLUR, OWN, a scene's ID, or the URL of one of the organisation's
 * @property {HTMLCanvasElement | null} image what the filter draws, or null to blur
 * @property {BrandBackground[]} brand
 * @property {HTMLCanvasElement | null} own the user's image
 * @property {string} problem the key of a text about the user's image, or ""
 */

export const BLUR = "blur", OWN = "own";
/** If the filter is on and no choice is stored, it blurs. */
const CHOICE_KEY = "background";

/** @extends {Store<State>} */
export class Backgrounds extends Store {
  /** Called when blur replaces an image that has failed to load. */
  onFallback = () => {};
  #source;
  #memory;
  /** Counts the choices, so that a slow image does not replace a later choice. */
  #turn = 0;
  /** @type {Promise<void> | undefined} */
  #restored;

  /**
   * @param {typeof imageSource} source
   * @param {typeof memory} storage
   */
  constructor(source, storage) {
    super({ chosen: storage.get(CHOICE_KEY) || BLUR, image: null, brand: [], own: null, problem: "" });
    this.#source = source;
    this.#memory = storage;
  }

  /** @param {BrandBackground[]} brand */
  offer(brand) { this.set({ brand }); }

  /** Loads the remembered choice. The filter calls this before its first frame. */
  start() {
    if (!this.#turn) this.#show(this.state.chosen);
  }

  /** @param {string} id as State.chosen */
  choose(id) {
    this.#memory.set(CHOICE_KEY, id);
    this.set({ problem: "" });
    return this.#show(id);
  }

  /** @param {string} id */
  async #show(id) {
    const turn = ++this.#turn;
    // While an image loads, not even a blurred room is shown.
    this.set({ chosen: id, image: id === BLUR ? null : this.state.image ?? this.#source.plain() });
    if (id === BLUR) return;
    const image = await this.#load(id).catch((err) => {
      console.info("the background did not load", err);
      return undefined; // the next visit retries it
    });
    if (turn !== this.#turn) return;
    if (image === null) this.#memory.set(CHOICE_KEY, BLUR);
    this.set({ image: image ?? null, chosen: image ? id : BLUR });
    if (!image) this.onFallback();
  }

  /**
   * @param {string} id
   * @returns {Promise<HTMLCanvasElement | null>} null if it is no longer offered
   */
  async #load(id) {
    if (SCENES.has(id)) return this.#source.scene(id);
    if (id !== OWN) return this.state.brand.some(({ url }) => url === id) ? this.#source.download(id) : null;
    await this.restoreOwn();
    return this.state.own;
  }

  /** Reads the user's image from the browser's storage, once. */
  restoreOwn() {
    this.#restored ??= this.#source.readOwn()
      .then((own) => this.set({ own }), (err) => console.info("the user's background is unavailable", err));
    return this.#restored;
  }

  /**
   * Replaces the user's image, and chooses it. A file that is refused changes nothing.
   * @param {Blob} file
   * @returns {Promise<boolean>} whether it was accepted
   */
  async addOwn(file) {
    this.set({ problem: "" });
    await this.restoreOwn();
    try {
      this.set({ own: await this.#source.decode(file) });
    } catch (err) {
      this.set({ problem: Object(err).kind ?? "imageDamaged" });
      return false;
    }
    this.choose(OWN);
    this.#store(this.#source.writeOwn(/** @type {HTMLCanvasElement} */ (this.state.own)), "imageNotStored");
    return true;
  }

  /** If the image is in use, blur replaces it. */
  removeOwn() {
    if (this.state.chosen === OWN) this.choose(BLUR);
    this.set({ own: null, problem: "" });
    this.#store(this.#source.deleteOwn(), "imageNotDeleted");
  }

  /**
   * @param {Promise<void>} change of the browser's storage
   * @param {string} problem if it fails
   */
  #store(change, problem) {
    change.catch((err) => {
      console.info("the browser's storage failed", err);
      this.set({ problem });
    });
  }
}

/** A page has one, as it has one camera. */
export const backgrounds = new Backgrounds(imageSource, memory);
