import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { type AddressInfo, createServer, type Server } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { variant } from '../fleet/variants.ts';
import { fleet } from './run-fleet.ts';

describe('fleet status', () => {
  const folder = mkdtempSync(join(tmpdir(), 'fleet-status-'));
  const inventory = join(folder, 'inventory.yml');
  /** As a host that hangs: its kernel takes connections, and nobody answers. */
  let hanging: Server;

  beforeAll(async () => {
    hanging = createServer();
    await new Promise<void>((resolve) => hanging.listen(0, '127.0.0.1', resolve));
    const { port } = hanging.address() as AddressInfo;
    writeFileSync(
      inventory,
      `k3s_cluster:
  children:
    server:
      hosts: {hangs: {ansible_host: 127.0.0.1, ansible_port: ${port}}}
    agent:
      hosts: {other: {ansible_host: 127.0.0.2, ansible_port: ${port}}}
  vars: {k3s_version: v1.35.6+k3s1, token: a-token, artifact_url: 'https://releases.invalid', k3s_install_url: 'https://releases.invalid'}
`,
    );
  });

  afterAll(() => {
    hanging.close();
    rmSync(folder, { recursive: true });
  });

  it('does not wait for a host that hangs as long as for a login', () => {
    const { code, out, err } = fleet(['status', '-i', inventory], { cwd: folder });
    expect(out).toMatch(/^hangs +server +unreachable/m);
    expect(err).toContain('after 4 s: the server sent nothing');
    expect(code).toBe(1);
  });

  it('--timeout takes a unit, and limits the whole of --wait', variant, () => {
    const { code, err } = fleet(['status', '--wait', '--timeout', '1s', '-i', inventory], { cwd: folder });
    expect(err).toMatch(
      /error\[NOT_WELL\] the cluster is still unhealthy after 1s:\n +hangs does not answer\n/,
    );
    expect(code).toBe(1);
  });

  it('--quiet still says what is wrong', () => {
    const { code, out, err } = fleet(
      ['status', '-q', '--limit', 'hangs', '--timeout', '1s', '-i', inventory],
      { cwd: folder },
    );
    expect(out).toMatch(/^hangs +server +unreachable/m);
    expect(err).toContain('No API server answers.');
    expect(code).toBe(1);
  });

  it('--wait refuses a limit without a server, which could never end', () => {
    const { code, err } = fleet(['status', '--wait', '--limit', 'other', '-i', inventory], { cwd: folder });
    expect(err).toContain('error[FLAG_MEANINGLESS]');
    expect(code).toBe(64);
  });
});
