/** Makes sure that tests can start `chromium` by name. */
import { hasTool } from "../test/support/tools.ts";
import { canInstall, install } from "./support/apt.ts";

if (!hasTool("chromium") && !(canInstall() && install("chromium") && hasTool("chromium"))) {
  process.stderr.write("Tests need Chromium: install Debian's package chromium.\n");
  process.exitCode = 1;
}
