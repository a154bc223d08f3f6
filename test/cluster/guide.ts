import { page } from "../docs/followed.ts";

/** The code block of docs/kubernetes.md that is marked with this name. */
export function block(name: string): string {
  const marked = new RegExp(`<!-- tried: ${name} -->\\n\`\`\`\\w+\\n([\\s\\S]*?)\`\`\``);
  const [, code] = marked.exec(page("docs/kubernetes.md")) ?? [];
  if (code === undefined) throw new Error(`docs/kubernetes.md has no block "${name}"`);
  return code;
}
