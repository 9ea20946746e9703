import { join, resolve } from 'node:path';
import type { Plugin } from 'esbuild';

/** Paths are relative to `src/`. */
interface Tier {
  /** Modules that the command line imports on demand. */
  readonly members: readonly string[];
  /** Modules that are loaded with each member: it needs nearly all of them, or they are loaded before it. */
  readonly shared: readonly string[];
}

const commands = (...names: readonly string[]): string[] => names.map((name) => `cli/commands/${name}.ts`);

const commandLine = ['cli/run-command-line.ts'];
const inventory = [...commandLine, 'k3s/load/read-inventory.ts'];
const hosts = [...inventory, 'k3s/load/host-facts.ts', ...commands('run')];
const playbooks = [
  ...hosts,
  'k3s/all-steps/project-steps.ts',
  'k3s/rollout/cluster-waves.ts',
  ...commands('plan', 'status', 'up'),
];

const tiers: readonly Tier[] = [
  { shared: commandLine, members: commands('explain', 'init', 'inventory', 'report') },
  { shared: inventory, members: [...commands('validate'), 'validate/validation-order.ts', 'cli/since.ts'] },
  {
    shared: hosts,
    members: [
      ...commands('airgap', 'certs', 'facts', 'ping', 'run', 'show'),
      ...['cli/all-clusters.ts', 'cli/clusters-context.ts'],
      ...['ui/clusters-page.ts', 'ui/plan-comment.ts'],
      ...['ui/clusters-terminal.ts', 'ui/live-stages.ts', 'ui/terminal.ts'],
    ],
  },
  {
    shared: playbooks,
    members: [
      ...commands('check', 'doc', 'drift', 'kubeconfig', 'lifecycle', 'plan', 'play', 'remove', 'reset'),
      ...commands('rotate', 'snapshot', 'status', 'try', 'up', 'upgrade', 'worker'),
      'gitops/saved-plan/several-clusters.ts',
      ...['cli/queued-clusters.ts', 'cli/queue-flags.ts', 'queue/worker.ts'],
    ],
  },
];

const inSource = (path: string): string => join(import.meta.dirname, '../src', path);

/**
 * Keeps the number of chunks low. esbuild makes a chunk for each combination of on-demand modules that share code, and Node needs about 1 ms
 * for each. Members of a tier import the same shared modules, so these stay together: `fleet plan` loads about 120 files instead of 180.
 */
export const sharedChunks: Plugin = {
  name: 'shared-chunks',
  setup: ({ onResolve, onLoad, onEnd }) => {
    const sharedWith = new Map(
      tiers.flatMap(({ members, shared }) => members.map((member) => [inSource(member), shared] as const)),
    );
    const unused = new Set(sharedWith.keys());
    const suffix = '?with-shared';
    onResolve({ filter: /^\..*\.ts$/ }, ({ kind, path, resolveDir }) => {
      const file = resolve(resolveDir, path);
      return kind === 'dynamic-import' && sharedWith.has(file) ? { path: file, suffix } : undefined;
    });
    onLoad({ filter: /\.ts$/ }, (module) => {
      const shared = sharedWith.get(module.path);
      if (module.suffix !== suffix || shared === undefined) return undefined;
      unused.delete(module.path);
      const imports = shared.map((path) => `import ${JSON.stringify(inSource(path))};`);
      return { contents: [...imports, `export * from ${JSON.stringify(module.path)};`].join('\n') };
    });
    onEnd(() => ({
      errors: [...unused].map((path) => ({ text: `${path} is in a tier, but nothing imports it on demand` })),
    }));
  },
};
