import { createStore, savedStore } from "./store.ts";

const system = matchMedia("(prefers-color-scheme: dark)");
/** `light` or `dark`. Empty = follow the system. */
const chosen = savedStore("theme");

export const isDark = createStore(false);

function apply(): void {
  document.documentElement.style.colorScheme = chosen.get();
  isDark.set(chosen.get() === "" ? system.matches : chosen.get() === "dark");
}

apply();
chosen.subscribe(apply);
system.addEventListener("change", apply);

/** Switching back to the system's theme follows the system again. */
export function toggleTheme(): void {
  const wantsDark = !isDark.get();
  chosen.set(wantsDark === system.matches ? "" : wantsDark ? "dark" : "light");
}
