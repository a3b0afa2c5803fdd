// The usage label in the console.
import assert from "node:assert/strict";
import { test } from "node:test";
import { SessionHistory } from "../state/history.js";
import { usageView } from "../ui/users.js";

globalThis.sessionStorage = { getItem: () => null };

const text = (view) => (Array.isArray(view) ? view.map(text).filter(Boolean).join("|")
  : view?.tag ? text(view.children) : String(view || ""));

test("the usage report lists labels once there are any, newest month first", () => {
  const csv = ["header", "2027-01,3,10,11,12.5"];
  const shown = (...lines) => text(usageView({ csv, csv_fr: csv, label_csv: ["header", ...lines] }).body);
  assert.match(shown("2027-01,other,3,10,11,0,12.5"), /2027-01\|3\|10\|11\|12.5\|Download as CSV\|[^|]+$/);
  assert.match(shown("2027-01,justice,3,9,10,2,12.5", "2027-02,culture,1,5,6,1,0.0", "2027-02,other,1,2,3,4,5.0"),
    /By label.*2027-02\|culture.*2027-02\|other.*2027-01\|justice\|3\|9\|10\|2\|12.5\|Download/);
});

test("the session search sends the label", async () => {
  let query;
  globalThis.fetch = async (url) => {
    query ??= JSON.parse(new URL(url, "http://localhost").searchParams.get("q"));
    return Response.json({});
  };
  await new SessionHistory().show({ view: "sessions", label: "justice" });
  assert.equal(query.label, "justice");
});
