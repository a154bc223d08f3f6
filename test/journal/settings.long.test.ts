import { settingCases } from "./settings.cases.ts";

settingCases("cluster", "postgres");
