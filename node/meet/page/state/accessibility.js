// @ts-check
// What the operator declares about accessibility.

/** @import { AccessibilityStatement, Session } from "../client/api.js" */

/** @type {(session: Session) => AccessibilityStatement} */
export const statementOf = ({ accessibility }) => accessibility ?? { status: "none" };

/** @type {(session: Session) => string | undefined} the operator's own statement replaces the built-in one */
export const ownStatement = ({ brand }) => brand?.links?.find(([kind]) => kind === "accessibility")?.[1];
