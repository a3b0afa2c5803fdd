// @ts-check
// Encodes and decodes protobuf (https://protobuf.dev/programming-guides/encoding/) with the tables of messages.js.
// A message is a plain object. 64-bit integers are numbers, and exact up to 2^53.

/**
 * What may be encoded as a T: any field may be left out, at any depth.
 * @template T
 * @typedef {T extends string | number | boolean | Uint8Array ? T
 *   : T extends (infer E)[] ? Init<E>[] : {[K in keyof T]?: Init<T[K]>}} Init
 */

/**
 * A scalar or message type.
 * @typedef {object} Type
 * @property {number} wire
 * @property {unknown} [zero] the default value of a scalar
 * @property {(reader: Reader, earlier?: any) => any} read a message is merged into its earlier occurrence
 * @property {(writer: Writer, value: any) => void} write
 */

/** @typedef {Record<string, any>} Values */

/** Wire types. */
const VARINT = 0, FIXED64 = 1, LENGTH = 2, START_GROUP = 3, END_GROUP = 4, FIXED32 = 5;
/** Labels of fields. A message has at most one oneof, and a map is from string to string. */
const IMPLICIT = 0;
export const OPTIONAL = 1, ONEOF = 2, REPEATED = 3, MAP = 4;

const TWO_TO_32 = 2 ** 32;
/** In bytes. For shorter ASCII strings, such as sids, calling the TextDecoder costs more than a loop. */
const SHORT_STRING_SIZE = 24;
const encoder = new TextEncoder(), decoder = new TextDecoder("utf-8", { ignoreBOM: true });

class Reader {
  at = 0;
  /** The upper 32 bits of the last varint, signed. */
  high = 0;

  /** @param {Uint8Array} bytes */
  constructor(bytes) {
    this.bytes = bytes;
    /** Where the current message or packed list ends. */
    this.end = bytes.length;
  }

  /**
   * @param {number} size
   * @returns {number} the position before the move
   */
  advance(size) {
    if (size > this.end - this.at) throw new Error("truncated protobuf message");
    this.at += size;
    return this.at - size;
  }

  /** Returns the lower 32 bits, signed. */
  varint() {
    let low = 0;
    this.high = 0;
    for (let shift = 0; shift < 64; shift += 7) {
      const byte = this.bytes[this.advance(1)], bits = byte & 127;
      if (shift < 32) low |= bits << shift;
      if (shift === 28) this.high = bits >> 4;
      if (shift > 32) this.high |= bits << (shift - 32);
      if (byte < 128) return low;
    }
    throw new Error("protobuf varint is longer than 10 bytes");
  }

  /** Reads a tag or a length. */
  unsigned() {
    return (this.varint() >>> 0) + (this.high >>> 0) * TWO_TO_32;
  }

  /** Limits reading to a length-delimited value, and returns the end to restore afterwards. */
  enter() {
    const outer = this.end, start = this.advance(this.unsigned());
    this.end = this.at;
    this.at = start;
    return outer;
  }

  string() {
    const { bytes } = this, start = this.advance(this.unsigned()), end = this.at;
    if (end - start <= SHORT_STRING_SIZE) {
      const codes = [];
      for (let i = start; i < end && bytes[i] < 128; i++) codes.push(bytes[i]);
      if (codes.length === end - start) return String.fromCharCode(...codes);
    }
    return decoder.decode(bytes.subarray(start, end));
  }

  /** @param {number} wire the wire type of an unknown field */
  skip(wire) {
    for (let depth = 0; ; wire = this.varint() & 7) {
      if (wire === VARINT) this.varint();
      else if (wire === FIXED64) this.advance(8);
      else if (wire === LENGTH) this.advance(this.unsigned());
      else if (wire === FIXED32) this.advance(4);
      else if (wire === START_GROUP) depth++;
      else if (wire === END_GROUP && depth > 0) depth--;
      else throw new Error(`invalid protobuf wire type ${wire}`);
      if (depth === 0) return;
    }
  }
}

class Writer {
  #buffer = new Uint8Array(64);
  #size = 0;

  get bytes() { return this.#buffer.subarray(0, this.#size); }

  /** @param {ArrayLike<number>} bytes */
  append(bytes) {
    const size = this.#size + bytes.length;
    if (size > this.#buffer.length) {
      const larger = new Uint8Array(2 * size);
      larger.set(this.bytes);
      this.#buffer = larger;
    }
    this.#buffer.set(bytes, this.#size);
    this.#size = size;
  }

  /** @param {number} value is truncated to an integer; a negative one takes 10 bytes */
  varint(value) {
    const whole = Math.trunc(value), bytes = [];
    let low = whole >>> 0, high = Math.floor(whole / TWO_TO_32) >>> 0;
    while (high > 0 || low > 127) {
      bytes.push(low & 127 | 128);
      low = (low >>> 7 | high << 25) >>> 0;
      high >>>= 7;
    }
    this.append([...bytes, low]);
  }

  /** @param {Uint8Array} bytes */
  delimited(bytes) {
    this.varint(bytes.length);
    this.append(bytes);
  }
}

/**
 * @param {Type["read"]} read
 * @returns {Type}
 */
const integer = (read) => ({ wire: VARINT, zero: 0, read, write: (writer, value) => writer.varint(value) });

/** Enums are INT32. */
export const INT32 = integer((reader) => reader.varint());
export const UINT32 = integer((reader) => reader.varint() >>> 0);
export const INT64 = integer((reader) => (reader.varint() >>> 0) + reader.high * TWO_TO_32);
export const UINT64 = integer((reader) => reader.unsigned());

/** @type {Type} */
export const BOOL = {
  wire: VARINT, zero: false,
  read: (reader) => reader.unsigned() !== 0,
  write: (writer, value) => writer.varint(value ? 1 : 0),
};

/** @type {Type} */
export const FLOAT = {
  wire: FIXED32, zero: 0,
  read(reader) {
    const { buffer, byteOffset } = reader.bytes;
    return new DataView(buffer).getFloat32(byteOffset + reader.advance(4), true);
  },
  write(writer, value) {
    const bytes = new Uint8Array(4);
    new DataView(bytes.buffer).setFloat32(0, value, true);
    writer.append(bytes);
  },
};

/** @type {Type} */
export const STRING = {
  wire: LENGTH, zero: "",
  read: (reader) => reader.string(),
  write: (writer, value) => writer.delimited(encoder.encode(value)),
};

/** @type {Type} */
export const BYTES = {
  wire: LENGTH, zero: new Uint8Array(),
  read: (reader) => reader.bytes.slice(reader.advance(reader.unsigned()), reader.at),
  write: (writer, value) => writer.delimited(value),
};

/** @typedef {{number: number, name: string, type: Type, label: number}} Field */

/** @implements {Type} */
export class Message {
  wire = LENGTH;
  /** @type {Map<string, Field>} in the order of encoding */
  #byName = new Map();
  /** @type {Map<number, Field>} */
  #byNumber = new Map();
  /** @type {Values} */
  #defaults;
  /** @type {Field[]} lists and maps, which each decoded message needs its own of */
  #collections;

  /** @param {[number: number, name: string, type: Type, label?: number][]} table */
  constructor(table) {
    const fields = table.map(([number, name, type, label = IMPLICIT]) => ({ number, name, type, label }));
    for (const field of fields) {
      this.#byName.set(field.name, field);
      this.#byNumber.set(field.number, field);
    }
    this.#collections = fields.filter(({ label }) => label === REPEATED || label === MAP);
    const scalars = fields.filter(({ label, type }) => label === IMPLICIT && type.zero !== undefined);
    this.#defaults = Object.fromEntries([...scalars, ...this.#collections].map(({ name, type }) => [name, type.zero]));
  }

  /**
   * Skips unknown fields, and throws if the bytes are malformed.
   * @param {Uint8Array} bytes
   * @returns {any}
   */
  decode(bytes) {
    return this.#readFields(new Reader(bytes), this.#create());
  }

  /**
   * Throws if a field is unknown, because it is then misspelt.
   * @param {Values} values
   */
  encode(values) {
    const unknown = Object.keys(values).find((name) => !this.#byName.has(name));
    if (unknown !== undefined) throw new Error(`unknown protobuf field ${unknown}`);
    const writer = new Writer();
    for (const [name, field] of this.#byName) {
      if (values[name] !== undefined && values[name] !== null) writeField(writer, field, values[name]);
    }
    return writer.bytes;
  }

  /** @type {Type["read"]} */
  read(reader, earlier) {
    const outer = reader.enter(), values = this.#readFields(reader, earlier ?? this.#create());
    reader.end = outer;
    return values;
  }

  /** @type {Type["write"]} */
  write(writer, values) {
    writer.delimited(this.encode(values));
  }

  #create() {
    const values = { ...this.#defaults };
    for (const { name, label } of this.#collections) values[name] = label === MAP ? {} : [];
    return values;
  }

  /**
   * @param {Reader} reader
   * @param {Values} values
   */
  #readFields(reader, values) {
    while (reader.at < reader.end) {
      const tag = reader.unsigned(), wire = tag & 7;
      if (tag < 8 || tag >= TWO_TO_32) throw new Error("invalid protobuf field number");
      const field = this.#byNumber.get(tag >>> 3);
      if (field?.label === MAP && wire === LENGTH) readEntry(reader, values[field.name]);
      else if (field?.type.wire === wire) this.#readValue(reader, field, values);
      else if (field?.label === REPEATED && wire === LENGTH) readPacked(reader, field.type, values[field.name]);
      else reader.skip(wire);
    }
    return values;
  }

  /**
   * @param {Reader} reader
   * @param {Field} field
   * @param {Values} values
   */
  #readValue(reader, { name, type, label }, values) {
    if (label === REPEATED) {
      values[name].push(type.read(reader));
      return;
    }
    if (label === ONEOF) { // the last member replaces the others
      for (const other in values) if (other !== name && this.#byName.get(other)?.label === ONEOF) delete values[other];
    }
    values[name] = type.read(reader, values[name]);
  }
}

const mapEntry = new Message([[1, "key", STRING, OPTIONAL], [2, "value", STRING, OPTIONAL]]);

/**
 * @param {Reader} reader
 * @param {Values} map
 */
function readEntry(reader, map) {
  const { key = "", value = "" } = mapEntry.read(reader);
  // Participants choose their attributes' keys, and assigning to this one would call Object.prototype's setter.
  if (key !== "__proto__") map[key] = value;
  else Object.defineProperty(map, key, { value, enumerable: true, writable: true, configurable: true });
}

/**
 * @param {Reader} reader
 * @param {Type} type
 * @param {unknown[]} list
 */
function readPacked(reader, type, list) {
  const outer = reader.enter();
  while (reader.at < reader.end) list.push(type.read(reader));
  reader.end = outer;
}

/**
 * @param {Writer} writer
 * @param {Field} field
 * @param {any} value
 */
function writeField(writer, { number, type, label }, value) {
  /** @type {(as: Type, one: unknown) => void} */
  const write = (as, one) => {
    writer.varint(number * 8 + as.wire);
    as.write(writer, one);
  };
  if (label === MAP) {
    for (const key of Object.keys(value)) write(mapEntry, { key, value: value[key] });
  } else if (label === REPEATED && type.wire === LENGTH) {
    for (const one of value) write(type, one);
  } else if (label === REPEATED) {
    const packed = new Writer();
    for (const one of value) type.write(packed, one);
    if (value.length > 0) write(BYTES, packed.bytes);
  } else if (label !== IMPLICIT || (type === BYTES ? value.length > 0 : value !== type.zero)) {
    write(type, value);
  }
}
