// What happens to the meeting service's page on an ordinary working day.
import codecChoice from "./codecchoice.mjs";
import deletion from "./deletion.mjs";
import fullDisk from "./fulldisk.mjs";
import habits from "./habits.mjs";
import headset from "./headset.mjs";
import outage from "./outage.mjs";
import presenting from "./presenting.mjs";
import randomUsers from "./randomusers.mjs";
import screenReader from "./screenreader.mjs";
import signing from "./signing.mjs";

export default [
  habits, signing, headset, outage, deletion, fullDisk, ...presenting, ...codecChoice, screenReader, randomUsers,
];
