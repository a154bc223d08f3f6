import { journalCases } from "./journal.cases.ts";

// The long test has the other stores.
journalCases("embedded");
