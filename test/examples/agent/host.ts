/** An MCP host that writes JSON-RPC itself, so that a test controls every byte on a server's stdin. */
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";

export interface Reply {
  readonly text: string;
  readonly isError: boolean;
}

interface Response {
  readonly result?: { content?: { text: string }[]; isError?: boolean; tools?: object[] };
  readonly error?: { message: string };
}

export interface Settings {
  readonly command: string;
  readonly args: readonly string[];
  readonly env: Readonly<Record<string, string>>;
}

const CLIENT_INFO = { name: "test", version: "1.0.0" };

const children: ChildProcess[] = [];
// A run that is interrupted does not reach `afterAll`.
process.once("exit", () => {
  for (const child of children) child.kill("SIGKILL");
});

export type Host = ReturnType<typeof openHost>;

/** Starts the server. Call `initialize` first. A request rejects if the server exits without a response. */
export function openHost({ command, args, env }: Settings) {
  const child = spawn(command, args, { env, cwd: "/" });
  children.push(child);
  const exited = once(child, "close").then(([code, signal]) => code ?? signal);
  const waiting = new Map<number, (response: Response) => void>();
  /** The lines of stdout that are not JSON-RPC. */
  const noise: string[] = [];
  let stderr = "";
  let lastId = 0;

  child.stdin.on("error", () => {}); // the request reports the exit
  child.stderr.on("data", (chunk) => {
    stderr += chunk;
  });
  createInterface(child.stdout).on("line", (line) => {
    try {
      const message = JSON.parse(line);
      if (message.jsonrpc !== "2.0") noise.push(line);
      waiting.get(message.id)?.(message);
    } catch {
      noise.push(line);
    }
  });

  function notify(method: string, params: object = {}): void {
    child.stdin.write(`${JSON.stringify({ jsonrpc: "2.0", method, params })}\n`);
  }

  function request(method: string, params: object = {}): Promise<Response> {
    const id = ++lastId;
    child.stdin.write(`${JSON.stringify({ jsonrpc: "2.0", id, method, params })}\n`);
    return new Promise((resolve, reject) => {
      waiting.set(id, resolve);
      exited.then((status) => reject(new Error(`the server exited with ${status}:\n${stderr}`)), reject);
    });
  }

  return {
    child,
    exited,
    noise,
    request,
    async initialize(): Promise<void> {
      await request("initialize", { protocolVersion: "2025-11-25", capabilities: {}, clientInfo: CLIENT_INFO });
      notify("notifications/initialized");
    },
    /** Calls the tool with a new call id. A protocol error rejects. */
    async call(args: object): Promise<Reply> {
      const { result, error } = await request("tools/call", { name: "refund", arguments: args });
      if (result === undefined) throw new Error(`protocol error: ${error?.message}`);
      return { text: result.content?.map(({ text }) => text).join() ?? "", isError: result.isError ?? false };
    },
    cancelLastCall: () => notify("notifications/cancelled", { requestId: lastId }),
  };
}
