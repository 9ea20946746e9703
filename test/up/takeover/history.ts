/** What the nodes and the test recorded, in the order in which it happened. A run is one process of fleet. */

/** Values by `NODE PROPERTY`: the flag and version with which k3s runs, and the manifest on the disk. */
export type ClusterState = Readonly<Record<string, string>>;

export type FaultKind = 'pause' | 'kill' | 'stall' | 'drop';

export type NodeRecord = { readonly node: string } & (
  | { readonly kind: 'locked' | 'unlocked'; readonly run: string }
  /** A command that changes something. Its action, a script with several commands, began at `beganAt`. */
  | { readonly kind: 'command'; readonly run: string; readonly command: string; readonly beganAt: number }
  | { readonly kind: 'started' | 'stopped' }
  | { readonly kind: 'state'; readonly property: string; readonly value: string }
);

export type TestRecord = { readonly run: string } & (
  | { readonly kind: 'run-started'; readonly desired: ClusterState }
  | { readonly kind: 'fault'; readonly fault: FaultKind; readonly host?: string | undefined }
  | { readonly kind: 'recovered' }
  | { readonly kind: 'done'; readonly cordoned: readonly string[] }
  | { readonly kind: 'failed'; readonly codes: readonly string[]; readonly message: string }
);

/** Times are seconds since the boot of the kernel, which the nodes share with the test. */
export type Entry = (NodeRecord | TestRecord) & { readonly at: number };

export interface History {
  readonly servers: readonly string[];
  readonly initial: ClusterState;
  readonly entries: readonly Entry[];
}

/** One line for each entry, with the number by which violations refer to it. */
export function historyText({ entries }: History): string {
  const since = (at: number): string => (at - (entries[0]?.at ?? 0)).toFixed(2);
  return entries
    .map((entry, index) => {
      const { at, run, node, kind, ...details } = { run: '', node: '', ...entry };
      const text =
        entry.kind === 'command'
          ? `${entry.command} (action began at ${since(entry.beganAt)})`
          : [kind.toUpperCase(), ...Object.values(details).map((value) => JSON.stringify(value))].join(' ');
      return `${`#${index}`.padEnd(4)} ${since(at).padStart(6)} ${run.padEnd(6)} ${node.padEnd(8)} ${text}`;
    })
    .join('\n');
}
