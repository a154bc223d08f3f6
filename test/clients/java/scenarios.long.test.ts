import { scenarioCases } from "./scenario-cases.ts";

scenarioCases((runtimes) => runtimes);
