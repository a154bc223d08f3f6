/**
 * Hosts in private network namespaces, joined by a bridge and without a route out. A namespace lasts as long as the
 * process that holds it, which exits with the test's process. That process also opens listening sockets for the test.
 */
import { type ChildProcess, execFileSync, spawn, spawnSync } from "node:child_process";
import type { Socket as UdpSocket } from "node:dgram";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import type { Server } from "node:net";
import { join } from "node:path";
import { freshFolder } from "../support/sidecar.ts";
import type { Command } from "./callers.ts";
import { NameServer } from "./name-server.ts";

/** `ip` and `nft` are only on root's PATH. */
const ENV = { PATH: `${process.env.PATH}:/usr/sbin:/sbin` };
const PROBE = [
  "ip link add br0 type bridge",
  "ip link add p0 type veth peer name p1",
  "nft 'add table ip t; add chain ip t c; add rule ip t c quota over 1 bytes drop'",
  "mount --bind /dev/null /etc/resolv.conf",
  "echo 5 > /proc/sys/net/ipv4/tcp_retries2",
].join(" && ");

export const HAS_NAMESPACES = spawnSync("unshare", ["--net", "--mount", "sh", "-c", PROBE], { env: ENV }).status === 0;
export const NEEDS_NAMESPACES = "in network namespaces (skipped without root, iproute2 and nftables)";

const HOLDER = `
process.on("disconnect", () => process.exit());
process.on("message", ({ udp, address, port }) => {
  const socket = udp
    ? require("node:dgram").createSocket("udp4").bind(port, address)
    : require("node:net").createServer().listen(port, address);
  socket.on("listening", () => process.send("socket", socket, () => socket.close()));
});
process.send("ready");`;

export class Host {
  readonly address: string;
  readonly #holder: ChildProcess;

  private constructor(address: string, holder: ChildProcess) {
    this.address = address;
    this.#holder = holder;
  }

  static async start(address: string): Promise<Host> {
    const args = ["--net", "--mount", process.execPath, "-e", HOLDER];
    const holder = spawn("unshare", args, { env: ENV, stdio: ["ignore", "inherit", "inherit", "ipc"] });
    await once(holder, "message");
    return new Host(address, holder);
  }

  get pid(): number {
    return this.#holder.pid ?? 0;
  }

  /** Returns a command line that runs a program on this host. The program keeps the process id. */
  command(...words: readonly string[]): Command {
    return ["nsenter", `--target=${this.pid}`, "--net", "--mount", ...words];
  }

  sh(script: string): string {
    const [program, ...args] = this.command("sh", "-ec", script);
    return execFileSync(program, args, { env: ENV, encoding: "utf8" });
  }

  /** Drops the outgoing TCP packets that match an nftables expression. */
  drop(match: string): void {
    const chain = "add table ip t; add chain ip t out { type filter hook output priority 0; }";
    this.sh(`nft '${chain}; add rule ip t out ${match} drop'`);
  }

  /** A TCP server on this host, whose connections the test's process accepts. Await each call before the next. */
  async listen(port: number): Promise<Server> {
    this.#holder.send({ address: this.address, port });
    return (await once(this.#holder, "message"))[1];
  }

  async bindUdp(port: number): Promise<UdpSocket> {
    this.#holder.send({ udp: true, address: this.address, port });
    return (await once(this.#holder, "message"))[1];
  }

  stop(): void {
    this.#holder.kill("SIGKILL");
  }
}

/** Every host resolves names only through `names`, and waits minutes for an answer. */
export class Network {
  readonly names: NameServer;
  readonly folder = freshFolder();
  readonly #switch: Host;
  readonly #hosts: Host[] = [];

  private constructor(hub: Host, names: NameServer) {
    this.#switch = hub;
    this.names = names;
    writeFileSync(join(this.folder.path, "resolv.conf"), `nameserver ${hub.address}\noptions timeout:30 attempts:5\n`);
    writeFileSync(join(this.folder.path, "nsswitch.conf"), "passwd: files\ngroup: files\nhosts: files dns\n");
  }

  static async start(): Promise<Network> {
    const hub = await Host.start("10.77.0.1");
    // Without a MAC address of its own, a bridge changes it as ports are added.
    hub.sh(`ip link add br0 address 02:00:00:00:00:01 up type bridge; ip addr add ${hub.address}/24 dev br0`);
    return new Network(hub, new NameServer(await hub.bindUdp(53)));
  }

  /** Await each call before the next. */
  async addHost(): Promise<Host> {
    const host = await Host.start(`10.77.0.${this.#hosts.length + 2}`);
    this.#hosts.push(host);
    this.#switch.sh(`ip link add p${host.pid} master br0 up type veth peer name eth0 netns ${host.pid}`);
    host.sh(`ip addr add ${host.address}/24 dev eth0; ip link set eth0 up gso_max_segs 1; ip link set lo up
      for file in resolv.conf nsswitch.conf; do mount --bind ${this.folder.path}/$file /etc/$file; done`);
    return host;
  }

  /** Lets a host vanish: its packets stop, without a FIN or RST. */
  unplug(host: Host): void {
    this.#switch.sh(`ip link set p${host.pid} nomaster`);
  }

  stop(): void {
    this.names.close();
    for (const host of [...this.#hosts, this.#switch]) host.stop();
    this.folder.remove();
  }
}
