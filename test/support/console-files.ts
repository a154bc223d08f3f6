/** Fetches the console as a browser would, with every file that it refers to. Rejects if one is missing. */
export async function fetchConsole(url: string): Promise<string[]> {
  const urls = new Set([new URL("/", url).href]);
  for (const file of urls) {
    const response = await fetch(file, { headers: { accept: "text/html" } });
    if (!response.ok) throw new Error(`${file}: ${await response.text()}`);
    const references = (await response.text()).matchAll(/"((?:assets|\.)\/[\w-]+\.(?:js|css|svg))"/g);
    for (const [, path = ""] of references) urls.add(new URL(path.replace(/^assets/, "/assets"), file).href);
  }
  return [...urls].map((file) => new URL(file).pathname);
}
