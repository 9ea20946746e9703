import { spawnSync } from 'node:child_process';
import { mkdirSync, utimesSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { sha256Of } from '../../../../src/ansible/facts/file.ts';
import { type ManifestStates, manifestStates } from '../../../../src/k3s/manifests/facts/manifest-states.ts';
import { failureGraceS } from '../../../../src/k3s/manifests/rules/manifest-failures.ts';
import { parseManifest } from '../../../../src/k3s/manifests/rules/manifest-objects.ts';
import { emptyFolder } from '../../../cli/run-fleet.ts';
import { readFrom } from '../../../kubernetes/api-with.ts';

const content = 'kind: ConfigMap\n';
const ago = (seconds: number): Date => new Date(Date.now() - seconds * 1000);

interface Server {
  readonly files?: readonly string[];
  readonly writtenAgoS?: number;
  readonly isApplied?: boolean;
  /** Seconds ago, and the message with `DIR` for the directory. */
  readonly log?: readonly (readonly [number, string])[];
  readonly events?: readonly (readonly [agoS: number, reason: string, message: string])[];
}

/** Runs the real script on a directory, with a program in the place of the journal. */
function statesOf({
  files = ['app.yaml'],
  writtenAgoS = 60,
  isApplied,
  log = [],
  events = [],
}: Server): Promise<ManifestStates> {
  const root = emptyFolder();
  const directory = join(root, 'my manifests');
  mkdirSync(directory);
  for (const name of files) {
    writeFileSync(join(directory, name), content);
    utimesSync(join(directory, name), ago(writtenAgoS), ago(writtenAgoS));
  }
  const logLines = log.map(
    ([agoS, text]) =>
      `time="${ago(agoS).toISOString()}" level=error msg=${JSON.stringify(text.replaceAll('DIR', directory))}\n`,
  );
  writeFileSync(join(root, 'log'), logLines.join(''));
  writeFileSync(join(root, 'journalctl'), `#!/bin/sh\ncat "${root}/log"\n`, { mode: 0o755 });
  const served = {
    '/apis/k3s.cattle.io/v1/namespaces/kube-system/addons': [
      { metadata: { name: 'app' }, spec: { checksum: isApplied ? sha256Of(content) : '' } },
    ],
    '/api/v1/namespaces/kube-system/events': events.map(([agoS, reason, message]) => ({
      involvedObject: { name: 'app' },
      lastTimestamp: ago(agoS).toISOString(),
      reason,
      message,
    })),
  };
  return readFrom(served, manifestStates(directory), ({ sh }) =>
    spawnSync('sh', ['-c', sh.text.replace('/run/systemd/system', root)], {
      encoding: 'utf8',
      env: { PATH: `${root}:${process.env.PATH}` },
    }),
  );
}

const missing = 'namespaces "shop" not found';
const failure = `Failed to process config: failed to process DIR/app.yaml: ${missing}\nfailed to process DIR/other.yaml: no`;
const failedEvent = `Applying manifest at "/m/app.yaml" failed: ${missing}`;

describe('the state of a manifest', () => {
  test.each<[string, Server, string, string]>([
    ['applied', { isApplied: true }, 'applied', ''],
    ['just written', { writtenAgoS: 2 }, 'pending', ''],
    ['refused, with throttled events', { log: [[5, failure]] }, 'failed', missing],
    [
      'refused, with the log elsewhere',
      { events: [[5, 'ApplyManifestFailed', failedEvent]] },
      'failed',
      missing,
    ],
    [
      'corrected after a failure',
      { writtenAgoS: 2, log: [[5, failure]], events: [[5, 'ApplyManifestFailed', failedEvent]] },
      'pending',
      '',
    ],
    [
      'applied once, and refused since a restart',
      { isApplied: true, log: [[5, failure]] },
      'failed',
      missing,
    ],
    [
      'applied at the second attempt',
      {
        isApplied: true,
        log: [
          [20, failure],
          [5, 'Applied manifest at "DIR/app.yaml" AppliedManifest'],
        ],
      },
      'applied',
      '',
    ],
    [
      'applied by another server',
      { isApplied: true, log: [[9, failure]], events: [[5, 'AppliedManifest', '']] },
      'applied',
      '',
    ],
    [
      'ignored for minutes',
      { writtenAgoS: 600 },
      'failed',
      expect.stringContaining('checksum of its Addon differs'),
    ],
    [
      'a Secret without a kind',
      {
        log: [
          [
            5,
            `Failed to process config: failed to process DIR/app.yaml: Object 'Kind' is missing in '{"a":"hunter2"}'`,
          ],
        ],
      },
      'failed',
      "Object 'Kind' is missing",
    ],
  ])('%s', async (_name, server, state, reason) => {
    expect(await statesOf(server)).toEqual({ manifests: [{ name: 'app.yaml', state, reason }] });
  });

  test('files that k3s ignores, and its own, have none', async () => {
    expect(await statesOf({ files: ['app.yaml', 'app.yaml.skip', 'notes.txt', 'coredns.yaml'] })).toEqual({
      manifests: [],
    });
  });
});

describe('a failure may last', () => {
  const objects = (...documents: readonly object[]) =>
    parseManifest(
      documents
        .map((one) => JSON.stringify({ apiVersion: 'v1', metadata: { name: 'shop' }, ...one }))
        .join('\n---\n'),
    ).objects;
  const noKind = 'the server could not find the requested resource';
  const forEver = Number.POSITIVE_INFINITY;

  test.each<[string, string, string, readonly object[], number]>([
    ['a namespace that nothing creates', missing, 'v1', [], 0],
    ['a namespace of a later file', missing, 'v1', [{ kind: 'Namespace' }], forEver],
    [
      'a namespace of a HelmChart',
      missing,
      'v1',
      [{ kind: 'HelmChart', spec: { targetNamespace: 'shop' } }],
      forEver,
    ],
    ['a namespace that an operator may create', missing, 'v1', [{ kind: 'Deployment' }], 35],
    ['a kind that nothing defines', noKind, 'a.example.org/v1', [], 0],
    [
      'a kind of a later file',
      noKind,
      'a.example.org/v1',
      [{ kind: 'CustomResourceDefinition', spec: { group: 'a.example.org' } }],
      forEver,
    ],
    ['a kind of Traefik', noKind, 'traefik.io/v1alpha1', [], forEver],
    ['an invalid object', 'ConfigMap "a" is invalid: spec.timeout', 'v1', [{ kind: 'HelmChart' }], 0],
    ['a webhook that is starting', 'failed calling webhook "a": connection refused', 'v1', [], forEver],
  ])('%s', (_name, reason, apiVersion, others, seconds) => {
    const surroundings = { others: objects(...others), hasCharts: false, hasTraefik: true };
    expect(failureGraceS(reason, objects({ apiVersion, kind: 'Thing' }), surroundings)).toBe(seconds);
  });
});
