// @ts-check
// Writes rows as a CSV file for a spreadsheet.

/**
 * A spreadsheet runs a cell that starts like a formula. One whose language has another separator ignores the quotes,
 * and starts a cell after each of its own separators.
 */
const FORMULA = /(^|[;,\t\r\n])(?=[ "]*[=+\-@])/g;

/** @param {string} text */
const cell = (text) => `"${text.replace(FORMULA, "$1'").replaceAll('"', '""')}"`;

/**
 * Excel needs the byte order mark.
 * @param {string[][]} rows
 * @param {string} separator
 */
export const csv = (rows, separator) => `\ufeff${rows.map((row) => row.map(cell).join(separator)).join("\r\n")}\r\n`;
