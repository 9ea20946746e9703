/*
 * Counts the playbooks and roles of Ansible repositories that need nothing which fleet lacks, and ranks the causes.
 *
 *     npm run build && node --import tsx scripts/count-compatible.ts [--list] [--program FILE] REPOSITORY...
 *
 * A unit is a file with plays or a directory with tasks/main.yml, outside of tests and installed collections. Each is given to
 * `fleet play --syntax-check`, with one host that is in every group of the plays; nothing connects. The repository's own
 * inventory is not read. A unit is left out if all its errors are about something that the repository does not contain: a
 * third-party role, an ignored file, a variable of -e. Every other error counts against fleet, also if Ansible reports it too,
 * and so does a fact that fleet does not gather.
 */

import { spawnSync } from 'node:child_process';
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, dirname, join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { roleMissing } from '../src/ansible/playbook/error-codes.ts';
import { formatPlace, type Problem } from '../src/core/errors.ts';
import { groupBy } from '../src/core/grouping.ts';
import type { PlaybookReport } from '../src/validate/check-playbook.ts';

interface Unit {
  readonly path: string;
  readonly kind: 'playbook' | 'role';
}

interface Checked extends Unit {
  readonly repository: string;
  /** The errors about something that the repository does not contain. */
  readonly absent: readonly Problem[];
  readonly lacks: readonly Problem[];
}

const SKIPPED = /^(?:\..*|molecule|tests?|node_modules|ansible_collections|templates|files)$/;
const ABSENT = /^PLAYBOOK_(?:ROLE_MISSING|FILE_MISSING|NOT_KNOWN_YET)$/;

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    list: { type: 'boolean', default: false },
    program: { type: 'string', default: fileURLToPath(new URL('../dist/fleet.js', import.meta.url)) },
  },
});

function unitsIn(folder: string): readonly Unit[] {
  const isRole = ['main.yml', 'main.yaml'].some((name) => existsSync(join(folder, 'tasks', name)));
  const below = readdirSync(folder, { withFileTypes: true }).flatMap((entry): readonly Unit[] => {
    const path = join(folder, entry.name);
    if (entry.isDirectory()) return SKIPPED.test(entry.name) ? [] : unitsIn(path);
    if (!entry.isFile() || !/\.ya?ml$/.test(entry.name)) return [];
    const text = readFileSync(path, 'utf8');
    const [, margin] =
      /^( *)- /.exec(/^ *[^\s#%].*$/m.exec(text.replace(/^\uFEFF?---.*$/m, ''))?.[0] ?? '') ?? [];
    const play = new RegExp(`^${margin}[- ] (?:hosts|(?:ansible\\.builtin\\.)?import_playbook):`, 'm');
    return margin !== undefined && play.test(text) ? [{ path, kind: 'playbook' }] : [];
  });
  return isRole ? [{ path: folder, kind: 'role' }, ...below] : below;
}

function inventoryFor(units: readonly Unit[]): string {
  const patterns = units
    .filter(({ kind }) => kind === 'playbook')
    .flatMap(({ path }) => readFileSync(path, 'utf8').match(/(?<=^[- ]+hosts:).*(?:\n +- [\w-]+$)*/gm) ?? []);
  const groups = new Set(patterns.join(' ').match(/[A-Za-z_][\w-]*/g));
  for (const name of ['all', 'ungrouped', 'localhost']) groups.delete(name);
  return `counted.invalid\n${[...groups].map((group) => `[${group}]\ncounted.invalid\n`).join('')}`;
}

/** Where the user would run Ansible: the nearest directory with an ansible.cfg, or else the top of the repository. */
function workingDirectory(path: string, repository: string): string {
  if (path === repository || existsSync(join(path, 'ansible.cfg'))) return path;
  return workingDirectory(dirname(path), repository);
}

function reportsOf(playbooks: readonly string[], inventory: string, cwd: string): readonly PlaybookReport[] {
  const args = [
    resolve(values.program),
    'play',
    '--syntax-check',
    '--output',
    'json',
    '-i',
    inventory,
    ...playbooks,
  ];
  // An empty value overrides ansible.cfg, whose password file may be a program.
  const env = { ...process.env, ANSIBLE_VAULT_PASSWORD_FILE: '' };
  const { stdout, stderr } = spawnSync(process.execPath, args, {
    cwd,
    env,
    encoding: 'utf8',
    maxBuffer: 2 ** 28,
  });
  if (stdout === '') throw new Error(`fleet failed in ${cwd}: ${stderr}`);
  return (JSON.parse(stdout) as { readonly playbooks: readonly PlaybookReport[] }).playbooks;
}

function checkRepository(repository: string, scratch: string): readonly Checked[] {
  const units = unitsIn(repository);
  const inventory = join(scratch, 'hosts.ini');
  writeFileSync(inventory, inventoryFor(units));
  const playbookOf = ({ path, kind }: Unit, index: number): string => {
    if (kind === 'playbook') return path;
    const playbook = join(scratch, `${index}.yml`);
    writeFileSync(playbook, JSON.stringify([{ hosts: 'all', roles: [path] }]));
    return playbook;
  };
  const isAbsent = ({ code, message }: Problem, { kind }: Unit): boolean => {
    // The report is JSON, which has no details.
    const names = ({ path }: Unit): boolean =>
      message === roleMissing({ name: basename(path), folders: [], known: [] }).message;
    if (units.some((unit) => unit.kind === 'role' && names(unit))) return false;
    // A role may notify a handler of its play.
    return ABSENT.test(code) || (kind === 'role' && code === 'PLAYBOOK_HANDLER_UNKNOWN');
  };
  return groupBy(units, ({ path }) => workingDirectory(path, repository)).flatMap((group) => {
    const reports = reportsOf(group.map(playbookOf), inventory, workingDirectory(group[0].path, repository));
    return group.map((unit, index) => {
      const { errors: reported = [], warnings = [] } = reports[index] ?? {};
      const errors = [...reported, ...warnings.filter(({ code }) => code === 'PLAYBOOK_FACT_MISSING')];
      const lacks = errors.filter((error) => !isAbsent(error, unit));
      return { ...unit, repository, lacks, absent: errors.filter((error) => isAbsent(error, unit)) };
    });
  });
}

function isLeftOut({ absent, lacks }: Checked): boolean {
  return absent.length > 0 && lacks.length === 0;
}

function shareOf(units: readonly Checked[]): string {
  const counted = units.filter((unit) => !isLeftOut(unit));
  const compatible = counted.filter(({ lacks }) => lacks.length === 0).length;
  const percent = counted.length === 0 ? 0 : Math.round((100 * compatible) / counted.length);
  return `${compatible} of ${counted.length} (${percent} %), ${units.length - counted.length} left out`;
}

/** A message without the template that it quotes and the collection of a module. */
function causeOf({ message }: Problem): string {
  return message
    .replace(/(?:, in (?:'|the variable|a template)|; known are).*/s, '')
    .replace(/(called ')(?:\w+\.)+/, '$1');
}

const scratch = mkdtempSync(join(tmpdir(), 'fleet-count-'));
try {
  const units = positionals.flatMap((repository) => checkRepository(resolve(repository), scratch));
  const findings = units.flatMap((unit) => unit.lacks.map((problem) => ({ unit, problem })));
  const causes = groupBy(findings, ({ problem }) => causeOf(problem)).map((same) => ({
    problem: same[0].problem,
    repositories: new Set(same.map(({ unit }) => unit.repository)).size,
    units: new Set(same.map(({ unit }) => unit)).size,
  }));
  console.log('repositories  units  cause');
  for (const cause of causes.sort((a, b) => b.repositories - a.repositories || b.units - a.units)) {
    const { problem } = cause;
    const example = values.list && problem.where !== undefined ? `  ${formatPlace(problem.where)}` : '';
    console.log(
      `${String(cause.repositories).padStart(12)} ${String(cause.units).padStart(6)}  ${causeOf(problem)}${example}`,
    );
  }
  for (const { path, absent, lacks } of values.list ? units : [])
    if (absent.length + lacks.length > 0) {
      const verdict = lacks.length === 0 ? 'left out' : 'lacks';
      console.log(
        `${verdict} ${path}: ${[...new Set((lacks.length === 0 ? absent : lacks).map(causeOf))].join('; ')}`,
      );
    }
  const repositories = groupBy(units, ({ repository }) => repository);
  if (values.list)
    for (const same of repositories) console.log(`${basename(same[0].repository)}: ${shareOf(same)}`);
  console.log(`\nplaybooks: ${shareOf(units.filter(({ kind }) => kind === 'playbook'))}`);
  console.log(`roles: ${shareOf(units.filter(({ kind }) => kind === 'role'))}`);
  console.log(`all: ${shareOf(units)}`);
} finally {
  rmSync(scratch, { recursive: true, force: true });
}
