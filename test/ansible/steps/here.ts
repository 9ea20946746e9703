import { spawn, spawnSync } from 'node:child_process';
import { copyFileSync, existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { renderFile } from '../../../src/ansible/jinja/template.ts';
import { TemplateFile } from '../../../src/ansible/jinja/template-file.ts';
import { readArguments } from '../../../src/ansible/steps/read-arguments.ts';
import { reveal, Secret } from '../../../src/core/secrets/secret.ts';
import type { ShellScript } from '../../../src/core/shell.ts';
import type { Action } from '../../../src/engine/action.ts';
import { scriptOf } from '../../../src/engine/actions/action-script.ts';
import type { Fleet, Variables } from '../../../src/engine/fleet.ts';
import type { AnyStep, HostView, Plan } from '../../../src/engine/step.ts';
import { withAbsolutePaths } from '../../../src/engine/tasks/host-paths.ts';
import type { Answer } from '../../../src/ssh/connection.ts';
import { hasProgram } from '../../fleet/programs.ts';

/** Runs steps on this machine in temporary folders, with the scripts of the engine but without connections. */

export const shells: Readonly<Record<string, readonly string[]>> = {
  dash: ['dash'],
  bash: ['bash', '--posix'],
  busybox: ['busybox', 'sh'],
};

/** The names of those of `shells` that this machine has. */
export const availableShells = (): string[] => Object.keys(shells).filter(hasProgram);

/** The command that enters the namespaces of `standStill`. */
let apart: readonly string[] = [];

/**
 * For `beforeAll`: gives the scripts of a test file their own mounts, /run and network, so that other processes cannot change
 * the answers between two questions. It needs root, and does nothing without.
 */
export async function standStill(): Promise<() => Promise<void>> {
  const keeper = spawn(
    'unshare',
    [
      ...['--mount', '--net', '--propagation', 'private', 'sh', '-ec'],
      // /sys shows the network namespace in which it was mounted.
      `mount -t tmpfs tmpfs /run; mkdir /run/cgroup; mount --rbind /sys/fs/cgroup /run/cgroup
mount -t sysfs sysfs /sys; mount --rbind /run/cgroup /sys/fs/cgroup; ip link set lo up
ip link add eth0 type veth peer name far0; ip addr add 198.51.100.7/24 dev eth0
ip link set far0 up; ip link set eth0 up; ip route add default via 198.51.100.1
: > /run/resolv.conf; [ ! -e /etc/resolv.conf ] || mount --bind /run/resolv.conf /etc/resolv.conf
echo ready; exec cat`,
    ],
    { stdio: ['pipe', 'pipe', 'ignore'] },
  );
  const ended = new Promise<void>((resolve) => keeper.once('close', () => resolve()));
  const isReady = await Promise.race([
    new Promise<boolean>((resolve) => keeper.stdout.once('data', () => resolve(true))),
    ended.then(() => false),
  ]);
  if (isReady) apart = ['nsenter', '-t', String(keeper.pid), '--mount', '--net', `--wd=${process.cwd()}`];
  return async () => {
    apart = [];
    keeper.stdin.end();
    await ended;
  };
}

/** The words of a command that starts a shell. */
export function startOf(shell: string): readonly [string, ...string[]] {
  const [program = 'dash', ...options] = [...apart, ...(shells[shell] ?? ['dash'])];
  return [program, ...options];
}

/** Runs a script in a shell. Only the shell of busybox-static prefers BusyBox's tools to those in PATH. */
export function runIn(shell: string, script: ShellScript): Answer {
  const [program, ...options] = startOf(shell);
  const done = spawnSync(program, [...options, '-c', script.text], {
    encoding: 'utf8',
    stdio: ['ignore', 'pipe', 'pipe'],
    maxBuffer: 64 * 1024 * 1024,
  });
  return { stdout: done.stdout, stderr: done.stderr, code: done.status ?? 255 };
}

/** Variables with fixed values. Of templates only `{{ name }}` works. */
function plainVariables(values: Readonly<Record<string, unknown>> = {}): Variables {
  const variables: Variables = {
    names: () => Object.keys(values).sort(),
    has: (name) => name in values,
    raw: (name) => values[name],
    where: () => undefined,
    get: (name) => values[name],
    levels: (name) => (name in values ? [values[name]] : []),
    with: (more) => plainVariables({ ...values, ...more }),
    template: (value) => {
      if (Array.isArray(value)) return value.map((item) => variables.template(item));
      if (value instanceof TemplateFile) return renderFile(value, variables);
      if (typeof value !== 'string') return value;
      return value.replace(/\{\{ *(\w+) *\}\}/g, (_all, name: string) => String(values[name]));
    },
    test: (expression) => (typeof expression === 'boolean' ? expression : Boolean(values[expression])),
  };
  return variables;
}

export function hostView(
  values: Readonly<Record<string, unknown>> = {},
  searchPath: readonly string[] = [],
): HostView {
  const fleet: Fleet = {
    sources: [],
    hosts: new Map(),
    groups: new Map(),
    vars: plainVariables(values),
    warnings: [],
    select: () => [],
    hostvars: () => ({}),
  };
  return { name: 'node1', groups: ['server'], vars: plainVariables(values), fleet, searchPath };
}

/** The plan of a step for the real answers of this machine. */
export async function planHere(
  step: AnyStep,
  written: unknown,
  shell = 'dash',
  view = hostView(),
): Promise<Plan<Record<string, unknown>>> {
  const read = readArguments<unknown>(step, written);
  const args = withAbsolutePaths(step, read, (fact) => fact.parse(runIn(shell, fact.sh)));
  const observed: Record<string, unknown> = {};
  for (const [name, question] of Object.entries(step.look(args, view))) {
    const { fact } = question as {
      fact: { key: string; sh?: ShellScript; parse?: (a: Answer) => unknown; read?: () => unknown };
    };
    observed[name] = fact.sh === undefined ? await fact.read?.() : fact.parse?.(runIn(shell, fact.sh));
  }
  return step.plan(observed, args, view);
}

/** Performs actions with the scripts of the engine. Throws the stderr of one that failed. */
export function performHere(actions: readonly Action[], shell = 'dash'): readonly (Answer | undefined)[] {
  return actions.map((action) => {
    if (action.kind === 'save') {
      mkdirSync(dirname(action.path), { recursive: true });
      const { content, path } = action;
      const now = existsSync(path) ? new Secret(readFileSync(path, 'utf8')) : undefined;
      const written = typeof content === 'function' ? content(now) : content;
      writeFileSync(path, written instanceof Uint8Array ? written : reveal(written));
      return undefined;
    }
    if (action.kind === 'collect') {
      mkdirSync(dirname(action.path), { recursive: true });
      copyFileSync(action.source, action.path);
      return undefined;
    }
    if (action.kind === 'pause') return undefined;
    if (action.kind !== 'run' && action.kind !== 'write' && action.kind !== 'remove') {
      throw new Error(`${action.kind} needs the engine`);
    }
    const { survives: _here, ...plain } = { survives: undefined, ...action };
    const answer = runIn(shell, scriptOf(plain as typeof action, {}, 'job'));
    if (answer.code !== 0 && !('anyExit' in action)) {
      throw new Error(`${action.kind} exited ${answer.code}: ${answer.stderr}`);
    }
    return answer;
  });
}

/** Plans, performs and plans again, as the engine does. */
export async function settle(step: AnyStep, written: unknown, shell = 'dash', view = hostView()) {
  const first = await planHere(step, written, shell, view);
  const answers = first.verdict === 'change' ? performHere(first.actions, shell) : [];
  const second = await planHere(step, written, shell, view);
  return { first, answers, second };
}
