/** Every recipe that gets the trials. To add one, mark its block with `<!-- recipe: NAME -->`, and describe it here. */
import { CONSUMERS } from "./consumers.ts";
import { ONCE } from "./once.ts";
import { ORDERING } from "./ordering.ts";
import { PROGRAMS } from "./programs.ts";
import { PYTHON } from "./python.ts";
import { STATEMENTS } from "./statements.ts";

export const RECIPES = [...ONCE, ...ORDERING, ...STATEMENTS, ...PROGRAMS, ...CONSUMERS, ...PYTHON];
