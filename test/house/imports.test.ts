import { readdirSync, readFileSync } from 'node:fs';
import { join, relative, resolve } from 'node:path';
import { describe, expect, it } from 'vitest';

/** From the top down; a folder may import itself and the folders below it. `docs/architecture.md` says what each is for. */
const folders = [
  'cli',
  'library',
  'ui',
  'try',
  'queue',
  'gitops',
  'validate',
  'clusters',
  'airgap',
  'k3s/load',
  'k3s/all-steps',
  'k3s/adhoc',
  'k3s/lifecycle',
  'k3s/backup-restore',
  'k3s/status',
  'k3s/removal',
  'k3s/rotation',
  'k3s/recovery',
  'k3s/backups',
  'k3s/rollback',
  'k3s/restore',
  'k3s/snapshots',
  'k3s/upgrade',
  'k3s/up',
  'k3s/rollout',
  'k3s/volumes',
  'k3s/preflight',
  'k3s/drain',
  'k3s/workloads',
  'k3s/kubeconfig',
  'k3s/api-vip',
  'k3s/airgap',
  'k3s/manifests',
  'k3s/addons',
  'k3s/health',
  'k3s/charts',
  'k3s/host',
  'k3s/operation',
  'k3s/history',
  'k3s/checkout',
  'k3s/registries',
  'k3s/node',
  'k3s/disk',
  'k3s/network',
  'k3s/node-view',
  'k3s/pods',
  'k3s/volumes/facts',
  'k3s/drain/rules',
  'k3s/planner',
  'k3s/facts',
  'k3s/inventory',
  'k3s/settings',
  'k3s/volumes/rules',
  'k3s/restore/rules',
  'k3s/registries/rules',
  'k3s/network/rules',
  'k3s/systemd',
  'k3s/rules',
  'ansible/kit',
  'ansible/playbook',
  'ansible/steps',
  'ansible/facts',
  'ansible/config',
  'ansible/inventory',
  'ansible/jinja',
  'engine/run',
  'engine/rolling',
  'engine/tasks',
  'engine/approval',
  'engine/actions',
  'engine/http',
  'engine/transfer',
  'engine/locks',
  'engine/facts',
  'engine/hosts',
  'engine/events',
  'engine',
  'kubernetes',
  'ssh',
  'core',
];
/** Folders of tests that need the whole of fleet, or that check the project itself. */
const crossCutting = ['ansible/compat', 'ansible/oracle', 'fleet', 'house', 'up'];
const source = resolve(import.meta.dirname, '../../src');

const files = readdirSync(source, { recursive: true, encoding: 'utf8' }).filter((name) =>
  name.endsWith('.ts'),
);
const texts = new Map(files.map((file) => [file, readFileSync(join(source, file), 'utf8')]));

function importsOf(file: string): string[] {
  const matches = (texts.get(file) ?? '').matchAll(/(?:from|import)\s*\(?\s*'(\.[^']+)'/g);
  return [...matches]
    .map((match) => relative(source, resolve(source, file, '..', match[1] ?? '')))
    .filter((target) => target !== '../package.json');
}

function folderOf(file: string): string {
  if (file === 'index.ts') return 'library';
  const [innermost] = folders
    .filter((folder) => file.startsWith(`${folder}/`))
    .sort((a, b) => b.length - a.length);
  return innermost ?? `no folder: ${file}`;
}

describe('the folders under src/', () => {
  it('are the ones that the architecture names', () => {
    expect([...new Set(files.map(folderOf))].sort()).toEqual([...folders].sort());
  });

  it('import downwards only', () => {
    const upwards = files.flatMap((file) =>
      importsOf(file)
        .filter((target) => folders.indexOf(folderOf(target)) < folders.indexOf(folderOf(file)))
        .map((target) => `${file} imports ${target}`),
    );
    expect(upwards).toEqual([]);
  });

  it('keep only definitions in engine/ itself, below its layers', () => {
    const definitions = [
      ...['step', 'phrase', 'impact', 'fact', 'action', 'danger', 'error-codes'],
      ...['event', 'event-parts', 'clusters-event', 'change-summary'],
      ...['fleet', 'written-value', 'play', 'waves', 'diff'],
      ...['node-effect', 'step-traits', 'combined-facts'],
    ];
    expect(files.filter((file) => folderOf(file) === 'engine').sort()).toEqual(
      definitions.map((name) => `engine/${name}.ts`).sort(),
    );
  });

  it('are the folders of the tests too', () => {
    const tests = readdirSync(resolve(source, '../test'), { recursive: true, encoding: 'utf8' }).filter(
      (name) => name.endsWith('.test.ts') && !crossCutting.some((folder) => name.startsWith(`${folder}/`)),
    );
    expect(tests.length).toBeGreaterThan(100);
    expect(tests.filter((file) => folderOf(file).startsWith('no folder'))).toEqual([]);
  });

  it('import nothing from outside src', () => {
    const outside = files.flatMap((file) => importsOf(file).filter((target) => target.startsWith('..')));
    expect(outside).toEqual([]);
  });

  it('end the process, and write to its streams, in cli/ alone', () => {
    const offenders = files.filter(
      (file) =>
        folderOf(file) !== 'cli' &&
        /\bprocess\.(exit\(|stdout\.write|stderr\.write)|\bconsole\.(log|error|warn)\(/.test(
          texts.get(file) ?? '',
        ),
    );
    expect(offenders).toEqual([]);
  });

  it('parse the command line, read the terminal and handle signals in cli/ alone', () => {
    const offenders = files.filter(
      (file) =>
        folderOf(file) !== 'cli' &&
        /\b(?:OwnFlags|exitCodeOf\w*)\b|from '(?:commander|node:readline)|\bprocess\.(?:argv|stdin|exitCode|chdir|on\(|once\()/.test(
          texts.get(file) ?? '',
        ),
    );
    expect(offenders).toEqual([]);
  });

  it('start no run and query no host from cli/, which would bypass the checks of the operations', () => {
    const internals =
      /\b(?:openRun|applyRun|confirmAndApply|prepareClusterRun|queryHosts|withHostQueries|connectionsTo)\b/;
    expect(files.filter((file) => folderOf(file) === 'cli' && internals.test(texts.get(file) ?? ''))).toEqual(
      [],
    );
  });

  it('quote for a shell in one place', () => {
    const offenders = files.filter(
      (file) =>
        file !== 'core/shell.ts' && /replaceAll?\(\/?'\/?g?, ?[`'"]'\\\\''/.test(texts.get(file) ?? ''),
    );
    expect(offenders).toEqual([]);
  });

  it.each([
    // Releases of k3s are ordered otherwise than charts.
    ['semver', ['k3s/rules/chart-version.ts', 'k3s/rules/version.ts', 'queue/redis.ts']],
    ['fastest-levenshtein', ['core/nearest.ts']],
  ])('use %s in its own places', (library, places) => {
    const importers = files.filter((file) => texts.get(file)?.includes(` from '${library}'`));
    expect(importers.sort()).toEqual(places);
  });

  it('hold no folder without a name for what is in it', () => {
    const vague = files.filter((file) =>
      /(^|\/)(utils?|helpers?|common|misc|types)\.ts$|\/index\.ts$/.test(file),
    );
    expect(vague).toEqual([]);
  });

  it('export no default and no enum', () => {
    const offenders = files.filter((file) =>
      /^export default|^(export )?(const )?enum /m.test(texts.get(file) ?? ''),
    );
    expect(offenders).toEqual([]);
  });
});
