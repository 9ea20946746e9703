import { execFileSync } from 'node:child_process';
import { createHash, randomBytes } from 'node:crypto';
import { readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { userInfo } from 'node:os';
import { join } from 'node:path';
import type { PassThrough } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { setImmediate } from 'node:timers/promises';
import { generateIdentity, identityToRecipient } from 'age-encryption';
import { describe, expect, it, vi } from 'vitest';
import { Secret } from '../../../src/core/secrets/secret.ts';
import { sh } from '../../../src/core/shell.ts';
import type { Upload } from '../../../src/engine/action.ts';
import type { HostSession } from '../../../src/engine/hosts/host-session.ts';
import { noFence } from '../../../src/engine/locks/fence.ts';
import { deliverFile } from '../../../src/engine/transfer/delivery.ts';
import { stagedBeside } from '../../../src/engine/transfer/upload-script.ts';
import { encrypterFor } from '../../../src/k3s/snapshots/age-thread/encrypter.ts';
import { fetchSnapshot, pathIn } from '../../../src/k3s/snapshots/download.ts';
import { readSource, type SnapshotSource } from '../../../src/k3s/snapshots/download-source.ts';
import { readLocalSnapshot, unlockSnapshot } from '../../../src/k3s/snapshots/local-snapshot.ts';
import { sealFrom, type TokenKeys } from '../../../src/k3s/snapshots/sealed-token.ts';
import { LocalConnection } from '../../../src/ssh/local-connection.ts';
import { emptyFolder } from '../../cli/run-fleet.ts';
import { condaEnvironment } from '../../fleet/conda-forge.ts';
import { etcdSnapshot } from './etcd-snapshot.ts';

const age = condaEnvironment('age-1', ['age=1']);
const connection = new LocalConnection('s1');
const session = { host: 's1', runBeside: connection.run.bind(connection) };
const snapshot = etcdSnapshot(randomBytes(300_000).toString('latin1'));
const identity = await generateIdentity();
const recipient = await identityToRecipient(identity);
const seal = await sealFrom({ recipients: [recipient] });
const encrypted = Buffer.from(await encrypterFor(seal).encrypt(snapshot));

function fileWith(content: string | Uint8Array, name = 'a.age'): string {
  const path = join(emptyFolder(), name);
  writeFileSync(path, content);
  return path;
}

function sourceOf(content: Buffer): SnapshotSource {
  return { what: 'a', read: sh`cat ${fileWith(content)}`, sum: undefined, sizeBytes: snapshot.length };
}

async function opens(path: string, keys: TokenKeys = { identityFile: fileWith(identity) }): Promise<boolean> {
  const unlocked = await unlockSnapshot({ snapshot: path, ...keys });
  return snapshot.equals(await buffer(readLocalSnapshot(path, unlocked?.key)));
}

describe('a download', () => {
  it.skipIf(age.needs())('is read by age, and the reverse under any name', async () => {
    const program = join(await age.provide(), 'age');
    const path = join(emptyFolder(), 'a.age');
    const content = await fetchSnapshot(session, sourceOf(snapshot), { name: 'a', path, seal });
    expect(content.isDamaged).toBe(false);
    expect(statSync(path).mode & 0o777).toBe(0o600);
    expect(snapshot.equals(execFileSync(program, ['-d', '-i', fileWith(identity), path]))).toBe(true);
    expect(
      await opens(fileWith(execFileSync(program, ['-r', recipient], { input: snapshot }), 'renamed')),
    ).toBe(true);
  });

  it.each(['a', 'a.zip'])('of %s leaves no file if it is incomplete', async (name) => {
    const folder = emptyFolder();
    await expect(
      fetchSnapshot(session, sourceOf(snapshot.subarray(1)), { name, path: join(folder, name), seal }),
    ).rejects.toMatchObject({ code: 'FETCH_DAMAGED' });
    expect(readdirSync(folder)).toEqual([]);
  });

  it('never has plain text on the disk, and removes the partial file when it is aborted', async () => {
    const folder = emptyFolder();
    const part = join(folder, 'a.age.part');
    const download = new AbortController();
    const runBeside: typeof session.runBeside = async (_script, options) => {
      await options?.onStdout?.(Buffer.concat([snapshot, snapshot, snapshot]));
      await vi.waitFor(() => expect(statSync(part).size).toBeGreaterThan(200_000), 30_000);
      expect(readFileSync(part).includes(snapshot.subarray(1000, 1032))).toBe(false);
      download.abort();
      expect(readdirSync(folder)).toEqual([]);
      return { code: 1, stdout: '', stderr: 'ended' };
    };
    await expect(
      fetchSnapshot(
        { host: 's1', runBeside },
        sourceOf(snapshot),
        {
          name: 'a',
          path: join(folder, 'a.age'),
          seal,
        },
        download.signal,
      ),
    ).rejects.toMatchObject({ code: 'FETCH_DAMAGED' });
  });

  it('waits for a slow reader', async () => {
    const [, buffered] = await readSource(session, sourceOf(Buffer.alloc(8_000_000)), async (chunks) => {
      let most = 0;
      for await (const _chunk of chunks) {
        for (let turn = 0; turn < 50; turn += 1) await setImmediate();
        most = Math.max(most, (chunks as PassThrough).writableLength);
      }
      return most;
    });
    expect(buffered).toBeLessThan(1_000_000);
  });

  it.each(['../a', 'a/../../b', '/etc/a', 'a\\..\\..\\b', '..', '.bashrc', 'a\nb'])(
    'of %j is refused',
    (name) => {
      expect(() => pathIn('backup', name, 's1')).toThrow(
        expect.objectContaining({ code: 'SNAPSHOT_NAME', host: 's1' }),
      );
    },
  );
});

describe('an encrypted snapshot', () => {
  it('opens with its passphrase alone', async () => {
    const keys = (text: string): TokenKeys => ({ passphrase: async () => new Secret(text) });
    const quick = encrypterFor(await sealFrom(keys('right')));
    quick.setScryptWorkFactor(4);
    const path = fileWith(await quick.encrypt(snapshot));
    expect(await opens(path, keys('right'))).toBe(true);
    await expect(opens(path, keys('wrong'))).rejects.toMatchObject({ code: 'PASSPHRASE_WRONG' });
  });

  it('is refused without its identity', async () => {
    const path = fileWith(encrypted);
    await expect(opens(path, {})).rejects.toMatchObject({
      code: 'NO_PASSPHRASE',
      fix: expect.stringContaining('--identity'),
    });
    for (const other of [await generateIdentity(), identity.slice(0, -1), ''])
      await expect(opens(path, { identityFile: fileWith(other) })).rejects.toMatchObject({
        code: 'PASSPHRASE_WRONG',
      });
  });

  it.each([
    ['is empty', Buffer.alloc(0)],
    ['ends in its header', encrypted.subarray(0, 100)],
    ['lacks a byte', encrypted.subarray(0, -1)],
    ['lacks its last chunk', encrypted.subarray(0, -((snapshot.length % 65_536) + 16))],
    ['has more bytes', Buffer.concat([encrypted, Buffer.from('\n')])],
    ['has other bytes', Buffer.from(encrypted).fill(0, 200_000, 200_016)],
  ])('is refused if it %s', async (_name, bytes) => {
    await expect(opens(fileWith(bytes))).rejects.toMatchObject({ code: 'SNAPSHOT_DAMAGED' });
  });

  it('is uploaded from where an earlier upload has stopped', async () => {
    const local = fileWith(encrypted);
    const unlocked = await unlockSnapshot({ snapshot: local, identityFile: fileWith(identity) });
    const sha256 = createHash('sha256').update(snapshot).digest('hex');
    const read = vi.fn(() => readLocalSnapshot(local, unlocked?.key));
    const source = { from: 'stream', path: local, sha256, size: snapshot.length, read } as const;
    const path = join(emptyFolder(), 'a');
    const { username, gid } = userInfo();
    const upload: Upload = {
      kind: 'upload',
      source,
      path,
      mode: '0600',
      owner: username,
      group: String(gid),
    };
    writeFileSync(stagedBeside(path, sha256), snapshot.subarray(0, 100_000));
    await deliverFile(
      session as HostSession,
      upload,
      source,
      60_000,
      { progress: () => {}, waiting: () => {}, message: () => {} },
      (send) => send(noFence),
    );
    expect(snapshot.equals(readFileSync(path))).toBe(true);
    expect(read).toHaveBeenCalledOnce();
  });
});
