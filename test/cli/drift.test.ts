import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { describe, expect, test } from 'vitest';
import type { ClusterDrift } from '../../src/gitops/drift/cluster-drift.ts';
import { isSameCluster } from '../../src/gitops/drift/detect.ts';
import { readReport } from '../../src/gitops/drift/report-file.ts';
import { variant } from '../fleet/variants.ts';
import { emptyFolder, fleet } from './run-fleet.ts';

/** As the first release with `fleet drift` wrote it. Never change it: users keep such files. */
const stored = readFileSync(join(import.meta.dirname, 'drift-format-1.json'), 'utf8');

/** A cluster whose only server is a port of this machine that nobody listens on. */
const shop = (port: number, token: string): string => `server:
  hosts:
    one-a: {ansible_host: 127.0.0.1, ansible_port: ${port}}
  vars: {k3s_version: v1.33.4+k3s1, token: ${token}, artifact_url: 'https://releases.invalid', k3s_install_url: 'https://releases.invalid'}
`;

function folderWith(files: Readonly<Record<string, string>>): string {
  const cwd = emptyFolder();
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(cwd, name)), { recursive: true });
    writeFileSync(join(cwd, name), text);
  }
  return cwd;
}

const driftOf = ['drift', '-i', 'shop.yml', '--report', 'drift.json'];

describe('a stored report', () => {
  test('of format 1 opens, and keeps the known drift of a host that does not answer', () => {
    const cwd = folderWith({ 'shop.yml': shop(1, 'a-token-of-tests'), 'drift.json': stored });
    const { code, out } = fleet([...driftOf, '--output', 'json'], { cwd });
    const told = JSON.parse(out) as ClusterDrift;
    expect(code).toBe(1);
    expect(told).toMatchObject({
      cluster: 'shop',
      lastLook: '2026-12-20T03:00:00.000Z',
      new: [],
      known: [],
      gone: [],
      unseen: [{ host: 'one-a', task: 'Forwarding' }, { task: expect.stringContaining('guest') }],
      errors: expect.arrayContaining([expect.objectContaining({ host: 'one-a', code: 'HOST_UNREACHABLE' })]),
    });
    const kept = JSON.parse(readFileSync(join(cwd, 'drift.json'), 'utf8'));
    expect(kept.clusters[0].drift).toEqual(JSON.parse(stored).clusters[0].drift);
  });

  test.each([
    ['empty', '', 'DRIFT_REPORT', /drift\.json cannot be used: it is empty/],
    ['cut off', stored.slice(0, 700), 'DRIFT_REPORT', /it is cut off or damaged/],
    ['of something else', '{"format": 1, "plays": []}', 'DRIFT_REPORT', /not written by fleet drift/],
    ['without its clusters', '{"kind": "drift", "format": 1, "salt": "a"}', 'DRIFT_REPORT', /clusters/],
    [
      'of format 2',
      stored.replace('"format": 1', '"format": 2'),
      'DRIFT_REPORT_FORMAT',
      /has format 2, and this fleet knows only format 1/,
    ],
  ])('that is %s gets an error that says so', async (_what, text, code, message) => {
    const path = join(folderWith({ 'drift.json': text }), 'drift.json');
    await expect(readReport(path)).rejects.toMatchObject({
      code,
      message: expect.stringMatching(message),
      fix: expect.any(String),
      blame: 'usage',
    });
  });

  test.each([
    ['cut off', stored.slice(0, 700), 'a-token-of-tests', /^error\[DRIFT_REPORT\].*cut off/],
    [
      'about another cluster',
      stored,
      'another-token-of-tests',
      /^error\[DRIFT_REPORT_OTHER\].*belongs to shop/,
    ],
  ])('that is %s stays as it is', (_what, text, token, error) => {
    const cwd = folderWith({ 'shop.yml': shop(2, token), 'drift.json': text });
    const { code, out, err } = fleet(driftOf, { cwd });
    expect({ code, out }).toEqual({ code: 64, out: '' });
    expect(err).toMatch(error);
    expect(err.match(/^error/gm)).toHaveLength(1);
    expect(readFileSync(join(cwd, 'drift.json'), 'utf8')).toBe(text);
  });

  test('is that of the same cluster if only the token or only some machines are new', () => {
    const known = { name: 'a', fleet: '1', at: '', key: 'k', settings: '', machines: ['m', 'n'], drift: [] };
    const isKnown = (key: string, machines: readonly string[], token = 'secret'): boolean =>
      isSameCluster(known, { about: { ...known, key, machines: [...machines] }, run: { digestKey: token } });
    expect(isKnown('new', ['n', 'o'])).toBe(true);
    expect(isKnown('k', ['o'])).toBe(true);
    expect(isKnown('new', ['o'])).toBe(false);
    // Without a token in the inventory all clusters have the same key.
    expect(isKnown('k', ['o'], '')).toBe(false);
  });
});

test('without --report the file is called like the cluster, below .fleet/drift', () => {
  const cwd = folderWith({ 'shop.yml': shop(1, 'one') });
  expect(fleet(['drift', '-i', 'shop.yml'], { cwd }).code).toBe(1);
  expect(existsSync(join(cwd, '.fleet', 'drift', 'shop.json'))).toBe(true);
});

describe('--all', () => {
  const line = (cwd: string, ...more: readonly string[]): ReturnType<typeof fleet> =>
    fleet(['drift', '--all', '-i', 'clusters', '--report', 'drift.json', '-o', 'line', ...more], { cwd });
  const reported = (cwd: string): readonly string[] =>
    JSON.parse(readFileSync(join(cwd, 'drift.json'), 'utf8')).clusters.map(
      ({ name }: { readonly name: string }) => name,
    );

  test(
    'keeps the part of clusters that are not looked at, and names one that left the folder once',
    variant,
    () => {
      const cwd = folderWith({ 'clusters/one.yml': shop(1, 'one'), 'clusters/two.yml': shop(2, 'two') });
      expect(line(cwd)).toMatchObject({ code: 1, out: '2 clusters: 2 failed (one, two)\n' });
      expect(line(cwd, '--cluster', 'two').out).toBe('1 cluster: 1 failed (two)\n');
      expect(reported(cwd)).toEqual(['one', 'two']);

      const alone = fleet(['drift', '-i', 'clusters/two.yml', '--report', 'drift.json'], { cwd });
      expect(alone).toMatchObject({
        code: 64,
        err: expect.stringContaining('belongs to one, two, not to two alone'),
      });

      // It may be the one that cannot be read now.
      writeFileSync(join(cwd, 'clusters/three.yml'), 'server: [');
      rmSync(join(cwd, 'clusters/one.yml'));
      expect(line(cwd).out).toBe('2 clusters: 2 failed (three, two)\n');
      expect(reported(cwd)).toEqual(['one', 'two']);

      rmSync(join(cwd, 'clusters/three.yml'));
      expect(line(cwd).out).toBe('1 cluster: 1 failed (two), no longer present: one\n');
      expect(line(cwd).out).toBe('1 cluster: 1 failed (two)\n');
    },
  );

  test('refuses a report of other clusters, also if theirs have the same names', variant, () => {
    const files = { 'clusters/one.yml': shop(1, 'one'), 'drift.json': stored };
    const before = folderWith(files);
    expect(line(before)).toMatchObject({
      code: 64,
      out: '',
      err: expect.stringContaining('DRIFT_REPORT_OTHER'),
    });
    const cwd = folderWith({
      ...files,
      'clusters/one.yml': shop(2, 'two'),
      'clusters/shop.yml': shop(3, 'three'),
    });
    expect(line(cwd)).toMatchObject({
      code: 64,
      out: '',
      err: expect.stringContaining('DRIFT_REPORT_OTHER'),
    });
    expect(readFileSync(join(cwd, 'drift.json'), 'utf8')).toBe(stored);
  });
});

test('only fleet drift answers in a line', () => {
  const { code, err } = fleet(['plan', '--output', 'line']);
  expect({ code, err }).toMatchObject({
    code: 64,
    err: expect.stringMatching(/--output is one of text, json, markdown here, not "line"/),
  });
});
