/** Operates the console as a person does: with the mouse, or with the keyboard alone. */
import { readFileSync } from "node:fs";
import type { Locator, Page } from "playwright-core";
import { expect } from "vitest";

const TABS_MAX = 300;

export class User {
  readonly page: Page;
  readonly dialog: Locator;
  /** The equivalent command of each action that was confirmed. */
  readonly commands: string[] = [];
  readonly #isKeyboard: boolean;

  constructor(page: Page, device: "mouse" | "keyboard" = "mouse") {
    this.page = page;
    this.dialog = page.getByRole("dialog");
    this.#isKeyboard = device === "keyboard";
  }

  /** Presses Tab or Shift+Tab until the element has the focus. */
  async #reach(target: Locator): Promise<void> {
    for (let tabs = 0; tabs < TABS_MAX; tabs++) {
      const key = await target.evaluate((element) => {
        const focused = element.ownerDocument.activeElement;
        if (focused === element) return undefined;
        return element.compareDocumentPosition(focused) & 4 ? "Shift+Tab" : "Tab";
      });
      if (key === undefined) return;
      await this.page.keyboard.press(key);
    }
    throw new Error(`the keyboard cannot reach ${target}`);
  }

  async activate(target: Locator): Promise<void> {
    if (!this.#isKeyboard) return target.click();
    await expect.poll(() => target.isEnabled(), { timeout: 60_000 }).toBe(true);
    await this.#reach(target);
    await this.page.keyboard.press("Enter");
  }

  /** Replaces the text of the field with that label. */
  async type(label: string, text: string, scope: Page | Locator = this.page): Promise<void> {
    const field = scope.getByLabel(label, { exact: true });
    if (!this.#isKeyboard) return field.fill(text);
    await this.#reach(field);
    await this.page.keyboard.press("Control+A");
    await this.page.keyboard.insertText(text);
  }

  async check(label: string): Promise<void> {
    const box = this.page.getByRole("checkbox", { name: label, exact: true });
    if (!this.#isKeyboard) return box.click();
    await this.#reach(box);
    await this.page.keyboard.press("Space");
  }

  /** @param time such as `2026-03-01T14:05`, in the browser's zone */
  async typeTime(label: string, time: string): Promise<void> {
    const field = this.page.getByLabel(label, { exact: true });
    if (!this.#isKeyboard) return field.fill(time);
    // Coming from above, the focus lands on the month.
    await this.#reach(this.page.getByLabel("State", { exact: true }));
    await this.#reach(field);
    const [year, month, day, hour, minute] = time.split(/\D/);
    const twelve = String(Number(hour) % 12 || 12).padStart(2, "0");
    await this.page.keyboard.type(`${month}${day}${year}${twelve}${minute}${Number(hour) < 12 ? "A" : "P"}`);
  }

  async choose(label: string, option: string): Promise<void> {
    const list = this.page.getByLabel(label, { exact: true });
    if (!this.#isKeyboard) return void (await list.selectOption({ label: option }));
    await list.getByRole("option", { name: option, exact: true }).waitFor({ state: "attached" });
    await this.#reach(list);
    await this.page.keyboard.type(option);
  }

  async chooseFiles(files: Readonly<Record<string, Buffer>>): Promise<void> {
    const chooser = this.page.waitForEvent("filechooser");
    await this.activate(this.page.getByLabel("CSV file"));
    await (await chooser).setFiles(
      Object.entries(files).map(([name, buffer]) => ({ name, mimeType: "text/csv", buffer })),
    );
  }

  /** Waits for the new page, because it takes the focus, also from a field that is being typed in. */
  async open(section: string): Promise<void> {
    const sections = this.page.getByRole("navigation", { name: "Sections" });
    await this.follow(section, sections);
    await sections.getByRole("link", { name: section }).and(this.page.locator("[aria-current=page]")).waitFor();
  }

  follow(name: string | RegExp, scope = this.page.getByRole("main")): Promise<void> {
    return this.activate(scope.getByRole("link", { name }).first());
  }

  press(name: string, scope: Page | Locator = this.page): Promise<void> {
    return this.activate(scope.getByRole("button", { name, exact: true }));
  }

  /** Presses a button that saves a file. */
  async download(button: string): Promise<{ readonly name: string; readonly text: string }> {
    const [file] = await Promise.all([this.page.waitForEvent("download"), this.press(button)]);
    return { name: file.suggestedFilename(), text: readFileSync(await file.path(), "utf8") };
  }

  async search(key: string): Promise<void> {
    if (this.#isKeyboard) await this.page.keyboard.press("/");
    await this.type("Find a key", key);
    await this.page.keyboard.press("Enter");
  }

  row(text: string): Locator {
    return this.page.getByRole("row").filter({ hasText: text });
  }

  /** Waits until the text is on the page. */
  sees(text: string | RegExp, scope: Page | Locator = this.page): Promise<void> {
    return scope.getByText(text).filter({ visible: true }).first().waitFor();
  }

  /** Gives a reason in the open dialog, and confirms. */
  async confirm(button: string, reason: string): Promise<void> {
    await this.type("Reason", reason, this.dialog);
    await this.type("Your name", "on-call", this.dialog);
    this.commands.push(...(await this.dialog.locator(".command code").allTextContents()));
    await this.press(button, this.dialog);
  }

  /** Waits for the dialog's outcome, and closes it. */
  async close(outcome: string | RegExp): Promise<void> {
    await this.sees(outcome, this.dialog).catch(async (cause) => {
      throw new Error(`the dialog shows: ${await this.dialog.allInnerTexts()}`, { cause });
    });
    await this.press("Close", this.dialog);
    await this.dialog.waitFor({ state: "hidden" });
  }
}
