import { execFileSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { type Ended, emptyFolder, fleet } from '../../cli/run-fleet.ts';

const person = { NAME: 'Test', EMAIL: 'test@localhost' };
/** Without the settings of whoever runs the tests. */
const env = {
  ...process.env,
  GIT_CONFIG_GLOBAL: '/dev/null',
  GIT_CONFIG_SYSTEM: '/dev/null',
  GIT_AUTHOR_NAME: person.NAME,
  GIT_AUTHOR_EMAIL: person.EMAIL,
  GIT_COMMITTER_NAME: person.NAME,
  GIT_COMMITTER_EMAIL: person.EMAIL,
};

export function gitIn(cwd: string, ...args: readonly string[]): string {
  return execFileSync('git', args, { cwd, env, encoding: 'utf8', stdio: ['ignore', 'pipe', 'pipe'] });
}

export type Files = Readonly<Record<string, string>>;

export function write(cwd: string, files: Files): void {
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(cwd, name)), { recursive: true });
    writeFileSync(join(cwd, name), text);
  }
}

export function commit(cwd: string, files: Files = {}): void {
  write(cwd, files);
  gitIn(cwd, 'add', '--all');
  gitIn(cwd, 'commit', '--quiet', '--allow-empty', '--message', 'Change');
}

/** Commits everything on a day of January 2026. */
export function commitOn(day: number, cwd: string, files: Files = {}): void {
  write(cwd, files);
  gitIn(cwd, 'add', '--all');
  const dated = { ...env, GIT_COMMITTER_DATE: new Date(Date.UTC(2026, 0, day)).toISOString() };
  execFileSync('git', ['commit', '--quiet', '--message', 'Change'], { cwd, env: dated });
}

/** A repository with these files on `main`, in which a branch `change` has begun. */
export function repository(files: Files): string {
  const cwd = emptyFolder();
  gitIn(cwd, 'init', '--quiet', '--initial-branch', 'main');
  commit(cwd, files);
  gitIn(cwd, 'switch', '--quiet', '--create', 'change');
  return cwd;
}

/** An inventory of one server, with an address of its own. */
export function shop(name: string, port: number, vars = ''): string {
  return `server:
  hosts:
    ${name}-a: {ansible_host: 127.0.0.1, ansible_port: ${port}}
  vars:
    k3s_version: v1.33.4+k3s1
    artifact_url: https://releases.invalid
    k3s_install_url: https://releases.invalid
${vars}`;
}

export interface Compared {
  readonly commit: string;
  readonly touched: Readonly<Record<string, string>>;
  readonly untouched: readonly string[];
  readonly gone: readonly object[];
}

/** What `fleet validate --all --since` chooses, and which clusters it then checks. */
export function chosenSince(
  cwd: string,
  ref = 'main',
  ...args: readonly string[]
): Compared & Pick<Ended, 'err'> & { readonly checked: readonly string[] } {
  const sources = args.includes('-i') ? [] : ['-i', 'clusters'];
  const { out, err, code } = fleet(['validate', '--all', '--since', ref, '-o', 'json', ...sources, ...args], {
    cwd,
    env: { GIT_CONFIG_GLOBAL: '/dev/null' },
  });
  if (out === '') throw new Error(`exit code ${code}: ${err}`);
  const { compared, clusters } = JSON.parse(out) as {
    readonly compared: Compared;
    readonly clusters: readonly { readonly name: string }[];
  };
  return { ...compared, err, checked: clusters.map(({ name }) => name) };
}
