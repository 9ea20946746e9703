import { createReadStream, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { deflateRawSync, gzipSync } from 'node:zlib';
import { describe, expect, test } from 'vitest';
import { Secret } from '../../../src/core/secrets/secret.ts';
import { mustParseVersion } from '../../../src/k3s/rules/version.ts';
import { inspectedSnapshot } from '../../../src/k3s/snapshots/facts/snapshot-content.ts';
import { requireRestorable } from '../../../src/k3s/snapshots/inspect.ts';
import { inspectStream } from '../../../src/k3s/snapshots/inspect-stream.ts';
import { bootstrapKey, type InspectedSnapshot } from '../../../src/k3s/snapshots/rules/snapshot-content.ts';
import { runIn, shells } from '../../ansible/steps/here.ts';
import { emptyFolder } from '../../cli/run-fleet.ts';
import { etcdSnapshot } from './etcd-snapshot.ts';
import { sqliteFile, tarOf } from './sqlite-file.ts';

const [old, next] = ['v1.33.10+k3s1', 'v1.34.1+k3s1'];
const sized = (text: string) => `${String.fromCharCode(text.length)}${text}`;

/** A part of the status of a Node in protobuf. */
function node(name: string, version: string, afterS = 0): string {
  const varint = [0, 1, 2, 3, 4].map(
    (at) => (((1_798_713_000 + afterS) >> (7 * at)) & 127) | (at < 4 ? 128 : 0),
  );
  return `\n\x05Ready\x12\x04True\x1a\x08\x08${String.fromCharCode(...varint)}\x10\0*\n\x08Hostname\x12${sized(name)}2\x05\n:${sized(version)}B\0J\x05linux`;
}

function zipped(data: Buffer): Buffer {
  const header = Buffer.from(`${'PK\x03\x04'.padEnd(26, '\0')}\x04\0\x05\0nameextra`);
  return Buffer.concat([
    header,
    deflateRawSync(data),
    Buffer.from('PK\x07\x08'.padEnd(90, '\0') + 'PK\x05\x06'.padEnd(22, '\0')),
  ]);
}

// The length of the first name is the code of a newline.
const whole = etcdSnapshot(
  `${(node('server-100', old) + node('agent-2', old)).repeat(300)}clusterVersion3.5.0key${bootstrapKey('t')}\x10`,
);

const database = sqliteFile(whole.toString('latin1'));

describe.each([...Object.keys(shells), 'the control node'])('read by %s', (reader) => {
  async function inspect(name: string, data: Buffer) {
    const path = join(emptyFolder(), name);
    writeFileSync(path, data);
    if (!(reader in shells)) return inspectStream(name, createReadStream(path, { highWaterMark: 997 }));
    const fact = inspectedSnapshot(path);
    return fact.parse(await runIn(reader, fact.sh));
  }

  test.each([
    ["it's plain", whole],
    ['a.zip', zipped(whole)],
    ['a.sqlite.tar.gz', gzipSync(tarOf({ 'state.db': database }))],
  ])('%s shows its versions, nodes and token', async (name, data) => {
    expect(await inspect(name, data)).toEqual({
      isDamaged: false,
      version: mustParseVersion(old),
      etcdMinor: 5,
      nodes: ['agent-2', 'server-100'],
      bootstrapKeys: [bootstrapKey('t')],
    });
  });

  test.each([
    ['empty', Buffer.alloc(0)],
    ['cut', whole.subarray(0, -512)],
    ['changed', Buffer.from(whole).fill(1, 700, 701)],
    ['renamed', zipped(whole)],
    ['a.gz', gzipSync(whole)],
    ['empty.sqlite.tar', Buffer.alloc(0)],
    ['no-tar.sqlite.tar', whole],
    ['no-database.sqlite.tar', tarOf({ 'state.db': whole })],
    ['no-cluster.sqlite.tar', tarOf({ 'state.db': sqliteFile('') })],
    ['cut.sqlite.tar.gz', gzipSync(tarOf({ 'state.db': database })).subarray(0, 300)],
    ['plain.zip', whole],
    ['cut.zip', zipped(whole).subarray(0, 200)],
    ['without-end.zip', zipped(whole).subarray(0, -5)],
    ['changed.zip', zipped(Buffer.from(whole).fill(1, 700, 701))],
  ])('%s is damaged', async (name, data) => {
    // A server leaves the verdict on a zip file to the control node.
    expect((await inspect(name, data))?.isDamaged).toBe(
      reader in shells && name.endsWith('.zip') ? undefined : true,
    );
  });

  test.each([
    ['half an upgrade', node('a', next, 9) + node('a', old) + node('b', old, 20), next],
    ['an upgrade that was taken back', node('a', old, 130) + node('a', next, 9), old],
    ['a newer node that is long gone', node('a', next) + node('b', old, 3600), old],
    ['a revision that is split across pages', `${node('a', old)}:${sized(next)}B`, next],
    ['the nodes of a managed cluster', `${node('a', old)}{"kubeletVersion":"${next}"} image:${next}`, old],
    ['no Node', 'data', undefined],
  ])('the version with %s', async (_what, data, version) => {
    expect((await inspect('a', etcdSnapshot(data)))?.version?.text).toBe(version);
  });
});

test.each<[written: string | undefined, Partial<InspectedSnapshot>, reader: string, codes: string]>([
  [undefined, {}, old, ''],
  [old, { isDamaged: true }, old, 'SNAPSHOT_DAMAGED'],
  [old, { bootstrapKeys: [bootstrapKey('other')] }, old, 'SNAPSHOT_TOKEN'],
  [old, { bootstrapKeys: [bootstrapKey('other'), bootstrapKey('t')] }, next, 'SNAPSHOT_OLDER'],
  [next, {}, old, 'SNAPSHOT_NEWER'],
  ['v1.33.11+k3s1', { etcdMinor: 6 }, old, 'SNAPSHOT_NEWER'],
  [undefined, { etcdMinor: 6 }, old, 'SNAPSHOT_NEWER'],
  ['v1.33.11+k3s1', { etcdMinor: 5 }, old, ''],
  ['v1.45.1+k3s1', { etcdMinor: 9 }, 'v1.45.1+k3s1', ''],
])('a snapshot of %s with %j for %s: %s', (written, more, reader, expected) => {
  const version = written === undefined ? undefined : mustParseVersion(written);
  const content = { isDamaged: false, version, etcdMinor: undefined, nodes: [], bootstrapKeys: [], ...more };
  const codes: unknown[] = [];
  try {
    requireRestorable(
      'a',
      content,
      { release: mustParseVersion(reader), token: new Secret('t') },
      { emit: (event) => codes.push(event.kind === 'notice' && event.warning.code) },
    );
  } catch (error) {
    codes.push((error as { code: string }).code);
  }
  expect(codes.join()).toBe(expected);
});
