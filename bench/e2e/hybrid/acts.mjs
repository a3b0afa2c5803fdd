// Hybrid meetings, private messages, files, backgrounds and names.
import chat from "./chat.mjs";
import companion from "./companion.mjs";
import largeFile from "./largefile.mjs";
import smallThings from "./smallthings.mjs";

export default [companion, chat, ...smallThings, largeFile];
