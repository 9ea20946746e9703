/** How long a line waits for more hosts. */
export const HOLD_MS = 3_000;

interface HeldLine {
  readonly key: string;
  readonly hosts: Set<string>;
  readonly render: (hosts: readonly string[]) => string;
  readonly timer: NodeJS.Timeout;
}

/** Holds a line back for a moment, so that hosts with the same line share it. The lines of each host keep their order. */
export class GroupedLines {
  #held: HeldLine[] = [];
  /** The hosts that are at work now, with their position in the inventory. */
  #positions: ReadonlyMap<string, number> = new Map();

  constructor(private readonly write: (text: string) => void) {}

  /** Other hosts begin to work. A line that has all of them is not held any longer. */
  expect(hosts: readonly string[]): void {
    this.flush();
    this.#positions = new Map(hosts.map((host, index) => [host, index]));
  }

  /** @param key equal for the lines that hosts can share */
  add(host: string, key: string, render: HeldLine['render']): void {
    const line = this.#lineToJoin(host, key) ?? this.#newLine(key, render);
    line.hosts.add(host);
    const incomplete = this.#held.findIndex(({ hosts }) => hosts.size < this.#positions.size);
    this.#release(incomplete < 0 ? this.#held.length : incomplete);
  }

  /** Takes a host out of a held line that is no longer true of it. */
  withdraw(host: string, key: string): void {
    const line = this.#held.find((one) => one.key === key && one.hosts.has(host));
    line?.hosts.delete(host);
    if (line === undefined || line.hosts.size > 0) return;
    clearTimeout(line.timer);
    this.#held = this.#held.filter((one) => one !== line);
  }

  flush(): void {
    this.#release(this.#held.length);
  }

  #lineToJoin(host: string, key: string): HeldLine | undefined {
    const at = this.#held.findIndex((line) => line.key === key && !line.hosts.has(host));
    const line = this.#held[at];
    if (line === undefined) return undefined;
    // Later lines of this host happened before this one, and can move up unless other hosts share them.
    const later = this.#held.slice(at + 1);
    const own = later.filter(({ hosts }) => hosts.has(host));
    if (own.some(({ hosts }) => hosts.size > 1)) return undefined;
    this.#held = [...this.#held.slice(0, at), ...own, line, ...later.filter(({ hosts }) => !hosts.has(host))];
    return line;
  }

  #newLine(key: string, render: HeldLine['render']): HeldLine {
    const timer = setTimeout(() => this.#release(this.#held.indexOf(line) + 1), HOLD_MS).unref();
    const line: HeldLine = { key, hosts: new Set(), render, timer };
    this.#held.push(line);
    return line;
  }

  #release(amount: number): void {
    const positionOf = (host: string): number => this.#positions.get(host) ?? this.#positions.size;
    for (const { hosts, render, timer } of this.#held.splice(0, amount)) {
      clearTimeout(timer);
      this.write(render([...hosts].sort((a, b) => positionOf(a) - positionOf(b))));
    }
  }
}
