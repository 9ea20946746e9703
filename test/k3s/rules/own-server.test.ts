import { spawnSync } from 'node:child_process';
import { chmodSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { type OwnServer, ownServerCommand } from '../../../src/k3s/rules/own-server.ts';
import { binaryPath, defaultDataFolder, kubeconfigPath } from '../../../src/k3s/rules/paths.ts';
import { mustParseVersion } from '../../../src/k3s/rules/version.ts';

const folder = mkdtempSync(join(tmpdir(), 'fleet-own-server-'));
afterAll(() => rmSync(folder, { recursive: true, force: true }));
const binary = join(folder, 'k3s');
const kubeconfig = join(folder, 'k3s.yaml');
writeFileSync(binary, '#!/bin/sh\necho "$# $* url=$K3S_URL token=$K3S_TOKEN"\n');
chmodSync(binary, 0o755);
mkdirSync(join(folder, 'data/server'), { recursive: true });
writeFileSync(join(folder, 'data/server/token'), 'its-own\n');

/** What k3s is called with, if its kubeconfig names this address. */
function called(address: string | undefined, server: Partial<OwnServer> = {}): string {
  rmSync(kubeconfig, { force: true });
  if (address !== undefined)
    writeFileSync(kubeconfig, `clusters:\n- cluster:\n    server: https://${address}\n  name: default\n`);
  const { text } = ownServerCommand(
    { dataFolder: defaultDataFolder, ...server },
    'etcd-snapshot',
    'save',
    '--name',
    'before a change',
  );
  expect(text).not.toContain('its-own');
  const script = text
    .replaceAll(binaryPath, binary)
    .replaceAll(kubeconfigPath, kubeconfig)
    .replaceAll(`${server.dataFolder ?? defaultDataFolder}/server`, join(folder, 'data/server'));
  const env = { PATH: process.env.PATH, K3S_URL: 'https://elsewhere:6443', K3S_TOKEN: 'of-another-cluster' };
  const { stdout, stderr } = spawnSync('sh', ['-c', script], { encoding: 'utf8', env });
  expect(stderr).toBe('');
  return stdout.trim();
}

describe('a command of k3s asks the server of its host', () => {
  it.each<[string, string | undefined, Partial<OwnServer>, string]>([
    ['at the default address', '127.0.0.1:6443', {}, ''],
    ['before the first kubeconfig', undefined, {}, ''],
    ['at another port', '127.0.0.1:7443', {}, '-s=https://127.0.0.1:7443 '],
    ['at its bind address', '10.0.0.1:6443', {}, '-s=https://10.0.0.1:6443 '],
    ['at all its addresses', '0.0.0.0:7443', {}, '-s=https://127.0.0.1:7443 '],
    ['over IPv6', '[::]:7443', {}, '-s=https://[::1]:7443 '],
    [
      'at the port of the supervisor',
      '127.0.0.1:6443',
      { supervisorPort: '9345' },
      '-s=https://127.0.0.1:9345 ',
    ],
    [
      'in a release that would take the server from its config',
      '127.0.0.1:6443',
      { version: mustParseVersion('v1.30.2+k3s2') },
      '--server=https://127.0.0.1:6443 ',
    ],
    ['in the release after it', '127.0.0.1:6443', { version: mustParseVersion('v1.30.3+k3s1') }, ''],
    ['with its own data folder', '127.0.0.1:6443', { dataFolder: '/mnt/k3s' }, '--data-dir /mnt/k3s '],
  ])('%s', (_case, address, server, options) => {
    const count = 4 + options.split(' ').length - 1;
    expect(called(address, server)).toBe(
      `${count} etcd-snapshot save ${options}--name before a change url= token=its-own`,
    );
  });
});
