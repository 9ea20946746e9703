import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { Secret } from '../../../src/core/secrets/secret.ts';
import type { AnyStep } from '../../../src/engine/step.ts';
import type { FileAccess } from '../../../src/k3s/facts/file-access.ts';
import type { InUse } from '../../../src/k3s/facts/in-use.ts';
import type { Installation } from '../../../src/k3s/facts/installation.ts';
import type { ServerData } from '../../../src/k3s/facts/server-data.ts';
import { k3sTokenHeldStep } from '../../../src/k3s/node/token-held.ts';
import {
  k3sCaRotationEndStep,
  k3sCaRotationOverStep,
  k3sCaRotationStep,
} from '../../../src/k3s/rotation/ca-rotation.ts';
import { k3sEncryptionBegunStep, k3sEncryptionKeysStep } from '../../../src/k3s/rotation/encryption-keys.ts';
import { k3sEncryptionRotatableStep } from '../../../src/k3s/rotation/encryption-rotatable.ts';
import { k3sTokenMovableStep } from '../../../src/k3s/rotation/token-movable.ts';
import { k3sTokenRotationStep } from '../../../src/k3s/rotation/token-rotation.ts';
import { parseVersion } from '../../../src/k3s/rules/version.ts';
import { k3sSnapshotStep } from '../../../src/k3s/snapshots/snapshot.ts';
import { disk, spaceOn } from '../disk/space-fixtures.ts';
import { planFor, requests } from '../restore/rules/restore-requests.ts';
import { identitiesOf, rotating, withRecordIn } from '../rules/identities-of.ts';
import {
  type AnyPlan,
  actionsIn,
  type Nodes,
  nodesOf,
  scriptsIn,
  shownOf,
  writtenBy,
} from '../rules/inventory-of.ts';
import { dataOn, member, newTokenFacts, plainInstallation } from '../rules/seen-of.ts';

const env = '/etc/systemd/system/k3s.service.env';
const running: InUse = {
  state: 'active',
  enabled: true,
  invocation: '1',
  newerThanStart: [],
};
const ca = 'a'.repeat(64);
const full = (password: string, hash = ca): string => `K10${hash}::server:${password}`;
const fresh = 'the-fresh-password';
const old = 'the-old-password';

function source(
  password: string,
  more: Partial<Pick<ServerData, 'token' | 'agentToken' | 'running'>> = {},
): ServerData {
  return { ...member, token: new Secret(full(password)), ...more };
}

function installed(variables: Readonly<Record<string, string>>): Installation {
  return {
    manager: 'systemd',
    envPath: env,
    args: ['server'],
    env: new Map(Object.entries(variables).map(([name, value]) => [name, new Secret(value)])),
    envMode: '0600',
    uninstaller: true,
    otherRole: false,
  };
}

async function planned(
  step: AnyStep,
  args: object,
  observed: object,
  on = 's1',
  nodes: Nodes = {},
): Promise<AnyPlan> {
  return step.plan(
    observed,
    args,
    (await nodesOf({ servers: ['s1', 's2'], agents: ['a1'], ...nodes }))(on),
  ) as AnyPlan;
}

describe('the token of a node', () => {
  const held = (
    variables: Readonly<Record<string, string>>,
    {
      on = 's2',
      nodes = {},
      from = source(fresh),
      fileAccess = undefined as FileAccess | undefined,
      file = undefined as Secret | undefined,
      config = undefined as string | undefined,
      args = {},
    } = {},
  ) =>
    planned(
      k3sTokenHeldStep,
      { from: 's1', ...args },
      {
        there: installed(variables),
        inUse: running,
        source: from,
        file,
        fileAccess,
        config: { text: config },
        ...newTokenFacts,
      },
      on,
      nodes,
    );

  it('is replaced if it differs; the rest of the file stays', async () => {
    const plan = await held({ K3S_TOKEN: full(old), HTTPS_PROXY: 'http://proxy:3128' });
    expect(writtenBy(plan, env)).toEqual({
      text: `HTTPS_PROXY=http://proxy:3128\nK3S_TOKEN=${full(fresh)}\n`,
      mode: '0600 root:root',
    });
    expect(shownOf(plan)).not.toContain(fresh);
  });

  it.each<[string, Readonly<Record<string, string>>, object, AnyPlan['verdict']]>([
    ['the same in the short form', { K3S_TOKEN: fresh }, {}, 'unchanged'],
    ['the same password of another CA', { K3S_TOKEN: full(fresh, 'b'.repeat(64)) }, {}, 'change'],
    ['none on a server that joined', {}, {}, 'change'],
    ['none on the server that made it, which keeps it itself', {}, { on: 's1' }, 'unchanged'],
    ['an agent with the old one', { K3S_TOKEN: full(old) }, { on: 'a1' }, 'change'],
  ])('%s', async (_what, variables, more, verdict) => {
    expect((await held(variables, more)).verdict).toBe(verdict);
  });

  it('of an agent may be the agent-token, which a rotation does not change', async () => {
    const from = source(fresh, { agentToken: new Secret(`K10${ca}::node:for-agents`) });
    expect((await held({ K3S_TOKEN: 'for-agents' }, { on: 'a1', from })).verdict).toBe('unchanged');
    const plan = await held({ K3S_TOKEN: full(fresh) }, { on: 'a1', from });
    expect(writtenBy(plan, env).text).toContain('::node:for-agents');
  });

  it('is replaced in the file of `token-file`', async () => {
    const nodes = { vars: { server_config_yaml: 'token-file: /etc/k3s-token\n' } };
    const plan = await held({}, { nodes, file: new Secret(old) });
    expect(writtenBy(plan, '/etc/k3s-token')).toEqual({ text: `${full(fresh)}\n`, mode: '0600 root:root' });
    expect((await held({}, { nodes, file: new Secret(fresh) })).verdict).toBe('unchanged');
  });

  it('is written through the link of `token-file`, for its owner alone', async () => {
    const nodes = { vars: { server_config_yaml: 'token-file: /etc/k3s-token\n' } };
    const fileAccess = { target: '/srv/token', attributes: { mode: '0444', owner: 'ops', group: 'ops' } };
    const plan = await held({}, { nodes, file: new Secret(old), fileAccess });
    expect(writtenBy(plan, '/srv/token').mode).toBe('0400 ops:ops');
  });

  it('in the config.yaml of the node, which k3s prefers to its environment, is not changed', async () => {
    expect(await held({ K3S_TOKEN: fresh }, { config: `token: ${old}\n` })).toMatchObject({
      verdict: 'refuse',
      because: expect.stringMatching(/config\.yaml/),
    });
    expect((await held({ K3S_TOKEN: old }, { config: `token: ${fresh}\n` })).verdict).toBe('unchanged');
  });

  it('in the user’s own config is not changed', async () => {
    const nodes = { vars: { server_config_yaml: `token: ${old}\n` } };
    expect(await held({}, { nodes })).toMatchObject({
      verdict: 'refuse',
      because: expect.stringMatching(/server_config_yaml/),
    });
  });

  it('of a snapshot is set before any server has it', async () => {
    const plan = await held({ K3S_TOKEN: fresh }, { on: 's1', args: { token: new Secret(full(old)) } });
    expect(writtenBy(plan, env).text).toBe(`K3S_TOKEN=${full(old)}\n`);
  });
});

describe('a new token', () => {
  const rotation = (state: string, service = running) =>
    planned(
      k3sTokenRotationStep,
      {},
      {
        data: source(old),
        service,
        identities: rotating('token', state),
        next: { token: new Secret('earlier'), isInEtcd: false },
        drawn: new Secret(fresh),
      },
    );

  it('is on the servers before k3s gets it, and is the same after an interruption', async () => {
    const script = scriptsIn(await rotation('none'));
    expect(script).toMatch(
      new RegExp(`echo ${fresh} \\| replace_file \\S+fleet-next-token.*replace --raw`, 's'),
    );
    expect(script).not.toMatch(new RegExp(`--new-token|${old}`));
    expect(scriptsIn(await rotation('begun'))).toContain('echo earlier | replace_file');
  });

  it('is created once: a run after an interruption distributes the existing one', async () => {
    expect((await rotation('loaded')).verdict).toBe('unchanged');
    expect((await rotation('begun')).verdict).toBe('change');
  });

  it('is not created on a stopped server', async () => {
    expect((await rotation('none', { ...running, state: 'inactive' })).verdict).toBe('refuse');
  });
});

describe('new authorities', () => {
  const rotation = (state: string, service = running) =>
    planned(
      k3sCaRotationStep,
      {},
      {
        service,
        staged: state === 'made' ? state : 'none',
        identities: rotating('ca', state),
        own: undefined,
      },
    );

  it('are created and loaded, or only loaded after an interruption in between', async () => {
    expect(actionsIn(await rotation('none'))).toEqual([
      expect.stringContaining('create new authorities'),
      expect.stringContaining('write them to the datastore'),
    ]);
    expect(actionsIn(await rotation('made'))).toEqual([
      expect.stringContaining('write them to the datastore'),
    ]);
    expect((await rotation('loaded')).verdict).toBe('unchanged');
  });

  it('are checked by k3s, without force', async () => {
    const script = scriptsIn(await rotation('none'));
    expect(script).toContain('certificate rotate-ca');
    expect(script).not.toContain('--force');
    expect(script).toMatch(/^umask 077; set -e/);
  });

  it('also sign the certificate of the API port, which older k3s versions would keep', async () => {
    expect(scriptsIn(await rotation('none'))).toMatch(
      /rotate-ca.*\ntouch \S+\/tls\/dynamic-cert-regenerate\n/s,
    );
  });

  it('are not created on a stopped server', async () => {
    expect((await rotation('none', { ...running, state: 'inactive' })).verdict).toBe('refuse');
  });

  it('prevent other changes until all nodes have them', async () => {
    const over = (state: string) => planned(k3sCaRotationOverStep, {}, { identities: rotating('ca', state) });
    expect((await over('none')).verdict).toBe('unchanged');
    expect(await over('loaded')).toMatchObject({ verdict: 'refuse', code: 'CA_ROTATION_BROKEN_OFF' });
  });

  it('are refused if a node has a full token in another place, which would name the old ones', async () => {
    const movable = async (written: string) => {
      const view = (await nodesOf({ vars: { server_config_yaml: `token: ${written}\n` } }))('s1');
      const observed = {
        config: { text: undefined, sha256: undefined },
        there: plainInstallation,
        source: source(old),
        identities: identitiesOf(['s1']),
      };
      return k3sTokenMovableStep.plan(observed as never, { from: 's1', full: true }, view);
    };
    expect((await movable(full(old))).verdict).toBe('refuse');
    expect((await movable(old)).verdict).toBe('unchanged');
  });

  it('leave no key in the folder at the end', async () => {
    expect(
      (await planned(k3sCaRotationEndStep, {}, { staged: 'none', identities: identitiesOf(['s1']) })).verdict,
    ).toBe('unchanged');
    const plan = await planned(
      k3sCaRotationEndStep,
      {},
      { staged: 'made', identities: rotating('ca', 'loaded') },
    );
    expect(plan).toMatchObject({
      actions: [
        { kind: 'remove', path: '/var/lib/rancher/k3s/server/fleet-ca-rotation', recursive: true },
        { what: 'write the cluster record on s1' },
      ],
    });
  });
});

describe('a new encryption key', () => {
  const nodes: Nodes = { vars: { server_config_yaml: 'secrets-encryption: true\n' } };
  const decideOn = (step: AnyStep, status: object, version: string, more: Nodes = nodes) =>
    planned(
      step,
      {},
      {
        status,
        identities: identitiesOf(['s1']),
        installed: { machine: 'x86_64', version: parseVersion(version), broken: undefined },
      },
      's1',
      more,
    );
  const keys = (status: object, version = 'v1.33.4+k3s1', more = nodes) =>
    decideOn(k3sEncryptionKeysStep, status, version, more);
  const check = (status: object, version = 'v1.33.4+k3s1', more = nodes) =>
    decideOn(k3sEncryptionRotatableStep, status, version, more);
  const ready = { enabled: true, stage: 'start', hashesMatch: true, hasKeys: true };
  const never = { enabled: false, stage: '', hashesMatch: false, hasKeys: false };

  it.each<[string, object, AnyPlan['verdict']]>([
    ['a cluster that encrypts', ready, 'change'],
    ['once more', { ...ready, stage: 'reencrypt_finished' }, 'change'],
    [
      'servers that still wait for their restart',
      { ...ready, stage: 'reencrypt_finished', hashesMatch: false },
      'unchanged',
    ],
    ['a cluster that is about to begin', { ...never, stage: 'start', hashesMatch: true }, 'change'],
    ['a cluster whose encryption somebody disabled', { ...ready, enabled: false }, 'refuse'],
    ['a rotation that somebody began the old way', { ...ready, stage: 'prepare' }, 'refuse'],
    ['k3s that does not tell', { unavailable: 'refused', needsRestart: false }, 'refuse'],
  ])('%s', async (_what, status, verdict) => {
    expect((await keys(status, 'v1.33.8+k3s1')).verdict).toBe(verdict);
    expect((await check(status, 'v1.33.8+k3s1')).verdict).toBe(verdict === 'refuse' ? 'refuse' : 'unchanged');
  });

  it('in progress is waited for, without creating another one', async () => {
    const plan = await keys({ ...ready, stage: 'reencrypt_active' });
    expect(plan).toMatchObject({ does: ['wait for all Secrets to be encrypted with the new key'] });
    expect(actionsIn(plan)).toEqual([
      expect.stringMatching(/^wait .* all Secrets to be encrypted with the new key$/),
    ]);
  });

  it('is refused for releases that cannot rotate in one step', async () => {
    expect((await check(ready, 'v1.29.9+k3s1')).verdict).toBe('refuse');
  });

  it('can be the first one, if the release and the inventory allow it', async () => {
    expect((await check(never, 'v1.35.0+k3s3')).verdict).toBe('unchanged');
    expect(scriptsIn(await decideOn(k3sEncryptionBegunStep, never, 'v1.35.0+k3s3'))).toMatch(
      /k3s secrets-encrypt enable /,
    );
    expect(await check(never, 'v1.35.0+k3s1')).toMatchObject({
      verdict: 'refuse',
      because: expect.stringMatching(/v1\.35\.0\+k3s1 cannot enable encryption on an existing cluster/),
      fix: expect.stringMatching(/Upgrade first/),
    });
    expect(await check(never, 'v1.36.3+k3s1', {})).toMatchObject({
      verdict: 'refuse',
      fix: expect.stringMatching(/server_config_yaml/),
    });
  });

  it('is set up once', async () => {
    for (const status of [ready, { unavailable: 'missing annotation', needsRestart: true }])
      expect((await decideOn(k3sEncryptionBegunStep, status, 'v1.36.3+k3s1')).verdict).toBe('unchanged');
  });

  it.each([
    [
      'the client gave up',
      'level=fatal msg="Error: Put \\"https://x\\": context deadline exceeded (Client.Timeout exceeded while awaiting headers)"',
      0,
      '',
    ],
    ['k3s refuses', 'level=fatal msg="secret-encrypt error ID 42"', 1, 'its log says: hash does not match'],
  ])('is judged by more than the exit status: %s', async (_case, said, code, reason) => {
    const folder = mkdtempSync(join(tmpdir(), 'fleet-rotate-keys-'));
    try {
      const program = (name: string, text: string): void =>
        writeFileSync(join(folder, name), `#!/bin/sh\n${text}\n`, { mode: 0o755 });
      program('k3s', `cat <<'END' >&2\n${said}\nEND\nexit 1`);
      program('journalctl', `echo 'level=error msg="secret-encrypt error ID 42: hash does not match"'`);
      const script = withRecordIn(folder, scriptsIn(await keys(ready))).replaceAll(
        '/usr/local/bin/k3s',
        join(folder, 'k3s'),
      );
      const env = { PATH: `${folder}:${process.env.PATH}` };
      const done = spawnSync('sh', ['-c', script], { encoding: 'utf8', env });
      expect(done.status).toBe(code);
      expect(done.stderr).toContain(reason);
      expect(readFileSync(join(folder, 'fleet-cluster.json'), 'utf8').includes('encryption-keys')).toBe(
        code === 0,
      );
    } finally {
      rmSync(folder, { recursive: true, force: true });
    }
  });
});

describe('a snapshot', () => {
  const observedWith = (datastore: keyof typeof dataOn, api: true | string) => ({
    hostName: { inUse: 'S1' },
    data: dataOn[datastore],
    binary: { version: parseVersion('v1.30.0+k3s1') },
    api,
    identities: identitiesOf(['s1']),
  });
  const save = (datastore: keyof typeof dataOn, required?: boolean, api: true | string = true) =>
    planned(k3sSnapshotStep, { name: 'nightly', required }, observedWith(datastore, api));

  it('is made by k3s for etcd, and by fleet for SQLite even if no API answers', async () => {
    expect(scriptsIn(await save('etcd'))).toMatch(/k3s etcd-snapshot save .* --name nightly\)$/m);
    expect(scriptsIn(await save('etcd'))).toContain('--server=');
    expect(scriptsIn(await save('sqlite', true, 'refused'))).toContain('nightly-s1"-$(date +%s)".sqlite.tar');
    expect((await save('etcd', true, 'refused')).verdict).toBe('refuse');
  });

  it('of an external database is refused with an alternative', async () => {
    expect(await save('external')).toMatchObject({
      verdict: 'refuse',
      fix: expect.stringMatching(/tools of the database/),
    });
  });

  it('is skipped if none can be taken and it is optional', async () => {
    expect((await save('external', false)).verdict).toBe('unchanged');
  });

  it.each([
    ['after-recovery', 'unchanged'],
    ['nightly', 'refuse'],
  ])('named %s, during a recovery on a full disk: %s', async (name, verdict) => {
    const observed = { ...observedWith('etcd', true), space: spaceOn(disk(0), { bytesOf: { etcd: 8e6 } }) };
    const inputs = { restore_plan: planFor(requests['recover with a quorum']) };
    expect((await planned(k3sSnapshotStep, { name }, observed, 's1', { inputs })).verdict).toBe(verdict);
  });
});
