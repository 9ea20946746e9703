import { execFileSync } from 'node:child_process';
import { copyFileSync, cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it, vi } from 'vitest';
import { readCustomCas } from '../../../../src/k3s/rotation/facts/custom-cas.ts';
import { authorityNames, certificateTexts } from '../../../../src/k3s/rotation/rules/authorities.ts';
import { makeAuthorities } from '../../rules/make-authorities.ts';

const folder = mkdtempSync(join(tmpdir(), 'fleet-own-authorities-'));
const whole = join(folder, 'whole');
const copy = join(folder, 'copy');
beforeAll(() => makeAuthorities(whole, join(folder, 'office')));
beforeEach(() => cpSync(whole, copy, { recursive: true }));
afterEach(() => {
  vi.useRealTimers();
  rmSync(copy, { recursive: true });
});
afterAll(() => rmSync(folder, { recursive: true, force: true }));

const problemOf = (at = copy): Promise<unknown> =>
  readCustomCas([at])
    .read()
    .then(
      () => 'none',
      (error: unknown) => error,
    );

describe('own certificate authorities', () => {
  it('are found where the example script of k3s writes them, and no key is shown', async () => {
    cpSync(whole, join(copy, 'made', 'server', 'tls'), { recursive: true });
    const own = await readCustomCas([join(folder, 'nowhere'), join(copy, 'made')]).read();
    expect(own.folder).toBe(join(copy, 'made', 'server', 'tls'));
    expect([...own.authorities.keys()]).toEqual([...authorityNames]);
    expect(own.serviceKey).toBeUndefined();
    expect(JSON.stringify([...own.authorities])).not.toContain('PRIVATE');
    expect(own.authorities.get('etcd/peer-ca')?.key.reveal()).toBe(
      readFileSync(join(whole, 'etcd/peer-ca.key'), 'utf8'),
    );
  });

  it.each<[string, () => void, RegExp]>([
    ['one is missing', () => rmSync(join(copy, 'etcd/peer-ca.crt')), /etcd\/peer-ca\.crt is missing/],
    ['a key is missing', () => rmSync(join(copy, 'client-ca.key')), /client-ca\.key is missing/],
    [
      'a key is that of another',
      () => copyFileSync(join(copy, 'server-ca.key'), join(copy, 'client-ca.key')),
      /client-ca\.key is not the key of the first certificate/,
    ],
    [
      'a key needs a passphrase',
      () => {
        const key = join(copy, 'client-ca.key');
        const said = ['-aes256', '-passout', 'pass:secret-word', '-in', key, '-out', `${key}.new`];
        execFileSync('openssl', ['ec', ...said], { stdio: 'pipe' });
        copyFileSync(`${key}.new`, key);
      },
      /client-ca\.key is not a private key, or it has a passphrase/,
    ],
    [
      'the root is left out',
      () => {
        const file = join(copy, 'server-ca.crt');
        writeFileSync(file, certificateTexts(readFileSync(file, 'utf8'))[0] ?? '');
      },
      /server-ca\.crt has no root certificate/,
    ],
    [
      'it holds something else',
      () => writeFileSync(join(copy, 'server-ca.crt'), 'hello'),
      /has no certificate/,
    ],
    [
      'it is damaged',
      () => {
        const pem = '-----BEGIN CERTIFICATE-----\naGVsbG8=\n-----END CERTIFICATE-----\n';
        writeFileSync(join(copy, 'server-ca.crt'), pem);
      },
      /is not a list of certificates in PEM/,
    ],
    ['it has ended', () => vi.setSystemTime(new Date('2099-01-01')), /expired at/],
  ])('%s', async (_what, spoil, because) => {
    spoil();
    expect(await problemOf()).toMatchObject({
      code: 'CA_FOLDER',
      blame: 'usage',
      message: expect.stringMatching(because),
    });
  });

  it('are refused if the folder does not exist', async () => {
    expect(await problemOf(join(folder, 'nowhere'))).toMatchObject({ code: 'CA_FOLDER' });
  });
});
