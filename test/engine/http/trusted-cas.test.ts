import { execFileSync } from 'node:child_process';
import { copyFileSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type Server } from 'node:https';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, beforeEach, expect, test, vi } from 'vitest';
import { Web } from '../../../src/engine/http/web.ts';
import { fleet } from '../../cli/run-fleet.ts';
import { makeCertificate } from '../../fleet/release-server.ts';
import { RedisServer } from '../../queue/redis-server.ts';
import { isIsolated } from '../run-here.ts';

const directory = mkdtempSync(join(tmpdir(), 'fleet-cas-'));
const at = (name: string): string => join(directory, name);
let server: Server;
let url: string;

beforeAll(async () => {
  const certificate = await makeCertificate(directory, ['127.0.0.1']);
  for (const name of ['hashed', 'other']) mkdirSync(at(name));
  await makeCertificate(at('other'), ['127.0.0.1']);
  const hash = execFileSync('openssl', ['x509', '-noout', '-hash', '-in', at('ca.crt')], {
    encoding: 'utf8',
  });
  copyFileSync(at('ca.crt'), at(`hashed/${hash.trim()}.0`));
  const damaged = '-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n';
  writeFileSync(
    at('bundle.pem'),
    `# Company\n${damaged}${readFileSync(at('ca.crt'))}`.replaceAll('\n', '\r\n'),
  );
  server = createServer(certificate, (_request, response) => response.end('there'));
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  url = `https://127.0.0.1:${(server.address() as AddressInfo).port}/`;
});
afterAll(() => {
  server.closeAllConnections();
  server.close();
  rmSync(directory, { recursive: true });
});
beforeEach(() => void vi.stubEnv('no_proxy', '127.0.0.1').stubEnv('NO_PROXY', '127.0.0.1'));
afterEach(() => void vi.unstubAllEnvs());

test.each([
  ['SSL_CERT_FILE', 'bundle.pem'],
  ['SSL_CERT_DIR', 'hashed'],
  ['CURL_CA_BUNDLE', 'ca.crt'],
  ['NODE_EXTRA_CA_CERTS', 'ca.crt'],
])('a download trusts the CAs of %s, also beside --ca-file', async (variable, name) => {
  vi.stubEnv(variable, at(name));
  expect(await new Web().text(url)).toBe('there');
  expect(await new Web({ caFiles: [at('other/ca.crt')] }).text(url)).toBe('there');
});

test('the error for an unknown CA names the variable', async () => {
  vi.stubEnv('SSL_CERT_FILE', at('missing'));
  await expect(new Web().text(url)).rejects.toMatchObject({
    code: 'DOWNLOAD_FAILED',
    fix: expect.stringContaining('NODE_EXTRA_CA_CERTS=FILE'),
  });
});

test.runIf(isIsolated)("the system's CAs are trusted without any variable, also for Redis", async () => {
  await using redis = await RedisServer.start((port) => [
    ...['port 0', `tls-port ${port}`, 'tls-auth-clients no', 'maxmemory-policy allkeys-lru'],
    ...[`tls-cert-file ${at('server.crt')}`, `tls-key-file ${at('server.key')}`],
  ]);
  const install = `mount -t tmpfs none /etc/ssl/certs && cp ${at('ca.crt')} /etc/ssl/certs/ca-certificates.crt`;
  const cwd = at('other');
  writeFileSync(
    join(cwd, 'inventory.yml'),
    'server: {hosts: {one: {ansible_host: 127.0.0.1, ansible_port: 1}}}\n',
  );
  execFileSync(
    'sh',
    [
      '-ec',
      'git init -q -b main; git add .; git -c user.name=a -c user.email=a@a.invalid commit -qm a; git remote add origin .; git fetch -q; git branch -qu origin/main',
    ],
    { cwd },
  );
  const { err } = fleet(['worker', '--queue', redis.url('127.0.0.1', 'rediss')], {
    cwd,
    env: { SSL_CERT_FILE: undefined, SSL_CERT_DIR: undefined },
    within: `exec unshare --mount sh -c '${install} && exec "$@"' sh "$@"`,
  });
  // Only a server that has answered can be refused for its settings.
  expect(err).toContain('maxmemory-policy is allkeys-lru');
});
