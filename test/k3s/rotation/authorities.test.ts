import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { ServerData } from '../../../src/k3s/facts/server-data.ts';
import { k3sAuthoritiesStep } from '../../../src/k3s/rotation/authorities.ts';
import { k3sCaRotatableStep } from '../../../src/k3s/rotation/ca-rotatable.ts';
import { k3sCaRotationStep } from '../../../src/k3s/rotation/ca-rotation.ts';
import type { ServerAuthorities } from '../../../src/k3s/rotation/facts/authorities.ts';
import { serverAuthorities } from '../../../src/k3s/rotation/facts/authorities.ts';
import { type CustomCas, readCustomCas } from '../../../src/k3s/rotation/facts/custom-cas.ts';
import { tokenHashOf } from '../../../src/k3s/rotation/rules/authorities.ts';
import { parseVersion } from '../../../src/k3s/rules/version.ts';
import { runIn } from '../../ansible/steps/here.ts';
import { rotating } from '../rules/identities-of.ts';
import {
  type AnyPlan,
  actionsIn,
  nodesOf,
  scriptsIn,
  settled,
  shownOf,
  writtenBy,
} from '../rules/inventory-of.ts';
import { makeAuthorities } from '../rules/make-authorities.ts';
import { noData as empty, member as full } from '../rules/seen-of.ts';

const folder = mkdtempSync(join(tmpdir(), 'fleet-k3s-authorities-'));
const data = '/var/lib/rancher/k3s';
let one: CustomCas;
let two: CustomCas;
let other: CustomCas;
const none: ServerAuthorities = { openssl: true, authorities: new Map() };

beforeAll(async () => {
  const made = async (name: string, office: string): Promise<CustomCas> => {
    const tls = join(folder, name, 'server', 'tls');
    await makeAuthorities(tls, join(folder, office));
    return readCustomCas([tls]).read();
  };
  one = await made('one', 'office');
  two = await made('two', 'office');
  other = await made('other', 'elsewhere');
});
afterAll(() => rmSync(folder, { recursive: true, force: true }));

/** The answers of a server with such a data folder. */
function onServer(name: string): ServerAuthorities {
  const fact = serverAuthorities(join(folder, name));
  return { ...fact.parse(runIn('dash', fact.sh)), openssl: true };
}

describe('a new cluster starts with the authorities of its inventory', () => {
  const vars = { ca_dir: './ca' };
  const observed = (s1: ServerData | undefined, s2: ServerData | undefined, there = none) => ({
    servers: new Map([
      ['s1', s1],
      ['s2', s2],
    ]),
    there,
    own: one,
  });
  const decide = async (what: ReturnType<typeof observed>, on = 's1', more: object = {}) =>
    k3sAuthoritiesStep.plan(
      what,
      {},
      (await nodesOf({ servers: ['s1', 's2'], agents: ['a1'], vars: { ...vars, ...more } }))(on),
    ) as AnyPlan;

  it('the first server gets them once, with keys that only root can read', async () => {
    const plan = await decide(observed(empty, empty));
    const key = one.authorities.get('client-ca')?.key.reveal() ?? '';
    expect(writtenBy(plan, `${data}/server/tls/client-ca.key`)).toEqual({
      text: key,
      mode: '0600 root:root',
    });
    expect(shownOf(plan)).not.toContain(key.split('\n')[1]);
    expect(actionsIn(plan).length).toBe(12);
    const host = (await nodesOf({ servers: ['s1', 's2'], vars }))('s1');
    expect(settled(k3sAuthoritiesStep, observed(empty, empty), host).verdict).toBe('unchanged');
  });

  it.each<[string, () => Promise<AnyPlan>, string]>([
    ['not on one that joins', () => decide(observed(empty, empty), 's2'), 'unchanged'],
    ['not on a wiped one that joins again', () => decide(observed(empty, full)), 'unchanged'],
    [
      'not while one that may hold the cluster is away',
      () => decide(observed(empty, undefined)),
      'unchanged',
    ],
    [
      'on a database elsewhere',
      () => decide(observed(empty, empty), 's1', { use_external_database: true }),
      'change',
    ],
  ])('%s', async (_what, plan, verdict) => {
    expect((await plan()).verdict).toBe(verdict);
  });

  it('an existing cluster keeps its own, with one warning', async () => {
    const has = observed(full, full, onServer('two'));
    expect(await decide(has)).toMatchObject({
      verdict: 'unchanged',
      warning: { code: 'CA_DIFFERS', fix: expect.stringContaining(`fleet rotate ca --path ${one.folder}`) },
    });
    expect(await decide(has, 's2')).not.toHaveProperty('warning');
    expect(await decide(observed(full, full, onServer('one')))).not.toHaveProperty('warning');
  });

  it('agents, and clusters without ca_dir, are not asked', async () => {
    const kinds = async (on: string, more: Readonly<Record<string, unknown>>) => {
      const host = (await nodesOf({ servers: ['s1', 's2'], agents: ['a1'], vars: more }))(on);
      const { servers, ...others } = k3sAuthoritiesStep.look({}, host);
      return [servers, ...Object.values(others)].flatMap((asked) =>
        asked.of === 'host' || (asked.of === 'each' && asked.hosts.length > 0) ? [asked.fact.key] : [],
      );
    };
    expect(await kinds('s1', {})).toEqual([]);
    expect(await kinds('a1', vars)).toEqual([]);
    expect((await kinds('s1', vars)).length).toBe(2);
  });
});

describe('the authorities of a cluster can be replaced', () => {
  const rotatable = async (
    server: ServerAuthorities,
    own?: CustomCas,
    rotation = 'none',
    k3s = 'v1.36.3+k3s1',
  ) =>
    k3sCaRotatableStep.plan(
      {
        server,
        own,
        installed: { version: parseVersion(k3s) },
        identities: rotating('ca', rotation),
      } as never,
      {},
      (await nodesOf())('s1'),
    ) as AnyPlan;
  /** As k3s creates them, and as they are after a rotation by fleet, when the key of the root is there. */
  const selfMade = (): ServerAuthorities => ({
    openssl: true,
    authorities: new Map(
      [...one.authorities].map(([name, { root }]) => [name, { text: '', bundle: [root], keys: 1 }]),
    ),
  });

  it('none while the API port has a certificate of an earlier CA, unless the user has pinned it', async () => {
    const tls = join(folder, 'one', 'server', 'tls');
    const serves = async (issuedBy: string, annotations = {}) => {
      const ca = join(folder, issuedBy, 'server', 'tls', 'server-ca');
      const leaf = execFileSync('openssl', [
        ...[
          'req',
          '-x509',
          '-key',
          `${ca}.key`,
          '-subj',
          '/CN=k3s',
          '-CA',
          `${ca}.crt`,
          '-CAkey',
          `${ca}.key`,
        ],
      ]);
      const data = { 'tls.crt': leaf.toString('base64'), 'tls.key': 'a2V5' };
      writeFileSync(join(tls, 'dynamic-cert.json'), JSON.stringify({ metadata: { annotations }, data }));
      const server = onServer('one');
      rmSync(join(tls, 'dynamic-cert.json'));
      return rotatable(server, two);
    };
    expect((await serves('one')).verdict).toBe('unchanged');
    expect((await serves('other')).because).toContain('still from an earlier CA');
    expect((await serves('other', { 'listener.cattle.io/static': 'true' })).verdict).toBe('unchanged');
  });

  it('those of k3s can sign new ones on the server, and given ones must lead to their roots', async () => {
    expect((await rotatable(selfMade())).verdict).toBe('unchanged');
    expect((await rotatable(selfMade(), two)).verdict).toBe('unchanged');
    expect(await rotatable({ ...selfMade(), openssl: false })).toMatchObject({
      verdict: 'refuse',
      because: expect.stringContaining('openssl is not installed on s1'),
    });
    expect((await rotatable({ ...selfMade(), openssl: false }, two)).verdict).toBe('unchanged');
  });

  it('not with a release that loses credentials over it, unless the rotation has begun', async () => {
    expect(await rotatable(selfMade(), undefined, 'none', 'v1.31.1+k3s1')).toMatchObject({
      verdict: 'refuse',
      fix: 'Upgrade to v1.31.2+k3s1 or later first.',
    });
    expect((await rotatable(selfMade(), undefined, 'loaded', 'v1.31.1+k3s1')).verdict).toBe('unchanged');
  });

  it('without the key of their root, new ones must be given', async () => {
    expect(await rotatable(onServer('one'))).toMatchObject({ verdict: 'refuse', code: 'CA_BROUGHT' });
    expect((await rotatable(onServer('one'), two)).verdict).toBe('unchanged');
  });

  it.each<[string, () => CustomCas, string]>([
    ['that are the same', () => one, 'CA_IN_USE'],
    ['below a root that nobody knows', () => other, 'CA_NOT_TRUSTED'],
    [
      'of which one is below another root',
      () => ({ ...two, authorities: new Map([...two.authorities, ...[...other.authorities].slice(-1)]) }),
      'CA_NOT_TRUSTED',
    ],
    [
      'that are a single certificate',
      () => ({
        ...two,
        authorities: new Map(
          [...two.authorities].map(([name, each]) => [name, { ...each, bundle: each.bundle.slice(0, 1) }]),
        ),
      }),
      'CA_NOT_TRUSTED',
    ],
  ])('none %s', async (_what, own, code) => {
    expect(await rotatable(onServer('one'), own())).toMatchObject({ verdict: 'refuse', code });
  });

  it('an interrupted rotation continues', async () => {
    expect((await rotatable(onServer('one'), undefined, 'loaded')).verdict).toBe('unchanged');
  });

  it('given ones are loaded unchanged: the token names their root, and service accounts keep their key', async () => {
    const service = {
      state: 'active',
      enabled: true,
      invocation: '1',
      newerThanStart: [],
    };
    const rotation = async (state: string) =>
      k3sCaRotationStep.plan(
        {
          service,
          staged: state === 'made' ? state : 'none',
          identities: rotating('ca', state),
          own: two,
        } as never,
        {},
        (await nodesOf())('s1'),
      ) as AnyPlan;
    const staged = `${data}/server/fleet-ca-rotation`;
    // Also if an earlier attempt left others.
    for (const state of ['none', 'made']) {
      const plan = await rotation(state);
      const root = two.authorities.get('server-ca')?.root;
      expect(writtenBy(plan, `${staged}/root.sha256`).text).toBe(`${root && tokenHashOf(root)}\n`);
      expect(writtenBy(plan, `${staged}/tls/etcd/peer-ca.crt`).text).toBe(
        readFileSync(join(two.folder, 'etcd/peer-ca.crt'), 'utf8'),
      );
      expect(plan).toMatchObject({
        actions: expect.arrayContaining([
          expect.objectContaining({ kind: 'remove', path: staged, recursive: true }),
        ]),
      });
      expect(actionsIn(plan).join('\n')).not.toMatch(/\/made\b/);
      expect(scriptsIn(plan)).toContain('certificate rotate-ca');
      expect(scriptsIn(plan)).toContain(`cp ${data}/server/tls/service.key`);
      expect(scriptsIn(plan)).not.toMatch(/--force|genkey|PRIVATE/);
    }
    expect((await rotation('loaded')).verdict).toBe('unchanged');
  });
});
