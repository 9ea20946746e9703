import { chmodSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { lines, sh } from '../../../src/core/shell.ts';
import { isSigned } from '../../../src/k3s/airgap/selinux.ts';
import { runIn } from '../../ansible/steps/here.ts';

/**
 * What `rpmkeys -v -K` prints, by the sources of each version (rpmchecksig.c, signature.c, rpmvs.c): no machine of the tests has the old
 * and the newest ones. The real rpm judges in airgap/rpms.e2e.test.ts.
 */
const good411 = `x.rpm:
    Header V3 RSA/SHA256 Signature, key ID f4a80eb5: OK
    Header SHA1 digest: OK (8a1f3f7a4e6e1d3f5c5b0a0d7f6f2f4f5f0c3b1a)
    V3 RSA/SHA256 Signature, key ID f4a80eb5: OK
    MD5 digest: OK (0c2f8f9d1b5f7a3f1d2c3b4a59687786)`;
const good418 = `x.rpm:
    Header V4 RSA/SHA512 Signature, key ID f4a80eb5: OK
    Header SHA256 digest: OK
    Payload SHA256 digest: OK`;
const good6 = `x.rpm:
    Header OpenPGP V4 EdDSA/SHA512 signature, key fingerprint: 5f2d0c6f1a: OK
    Header SHA256 digest: OK
    Payload SHA256 digest: OK`;
const unsigned = `x.rpm:
    Header SHA256 digest: OK
    Payload SHA256 digest: OK`;

test.each([
  ['signed, rpm 4.11', good411, 0, true],
  ['signed, rpm 4.18', good418, 0, true],
  ['signed, rpm 6.0', good6, 0, true],
  ['not signed', unsigned, 0, false],
  ['not signed, rpm 4.11', unsigned.replaceAll('SHA256', 'SHA1'), 0, false],
  ['by an unknown key, rpm 4.11', good411.replaceAll('eb5: OK', 'eb5: NOKEY'), 1, false],
  ['by an unknown key, accepted by rpm', good418.replace('eb5: OK', 'eb5: NOKEY'), 0, false],
  ['damaged', good418.replace('Payload SHA256 digest: OK', 'Payload SHA256 digest: BAD'), 1, false],
])('%s', (_what, said, code, isGood) => {
  const folder = mkdtempSync(join(tmpdir(), 'fleet-rpmkeys-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  writeFileSync(join(folder, 'said'), `${said}\n`);
  writeFileSync(join(folder, 'rpmkeys'), `#!/bin/sh\ncat ${folder}/said\nexit ${code}\n`);
  chmodSync(join(folder, 'rpmkeys'), 0o755);
  const answer = runIn('dash', lines(sh`PATH=${folder}:$PATH`, isSigned, sh`is_signed ring x.rpm`));
  expect(answer.code === 0).toBe(isGood);
});
