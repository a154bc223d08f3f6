// Sets a process's `Date.now` ahead by the ms in the file CLOCK_FILE, so that a test can move several clocks together.
const { readFileSync } = require("node:fs");

const { now } = Date;
Date.now = () => now() + Number(readFileSync(process.env.CLOCK_FILE, "utf8"));
