import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { inspect } from 'node:util';
import { afterAll, describe, expect, it } from 'vitest';
import type { Fact } from '../../../src/engine/fact.ts';
import { installedBinary } from '../../../src/k3s/facts/binary.ts';
import { type InUse, inUse, withNewer } from '../../../src/k3s/facts/in-use.ts';
import { installScript } from '../../../src/k3s/facts/install-script.ts';
import { installation } from '../../../src/k3s/facts/installation.ts';
import { agentNode, apiReady, k3sNodes } from '../../../src/k3s/facts/nodes.ts';
import { desiredRelease } from '../../../src/k3s/facts/release.ts';
import { serverData } from '../../../src/k3s/facts/server-data.ts';
import { startState } from '../../../src/k3s/facts/start.ts';
import { ApiFailure } from '../../../src/kubernetes/api-failure.ts';
import { apiWith, readFrom } from '../../kubernetes/api-with.ts';
import { directories } from '../rules/identities-of.ts';

/** What a fact makes of a captured answer. */
function read<Value>(fact: Fact<Value>, stdout: string, code = 0, stderr = ''): Value {
  return fact.parse({ stdout, stderr, code });
}

describe('the binary', () => {
  it.each([
    [
      'x86_64\nk3s version v1.33.4+k3s1 (148243c4)\ngo version go1.24.5\n',
      'x86_64',
      'v1.33.4+k3s1',
      undefined,
    ],
    ['aarch64\n', 'aarch64', undefined, undefined],
    [
      'armv7l\nsh: /usr/local/bin/k3s: Exec format error\nexit status 126\n',
      'armv7l',
      undefined,
      /Exec format error/,
    ],
    ['x86_64\nexit status 139\n', 'x86_64', undefined, /139/],
  ])('%j', (stdout, machine, version, broken) => {
    const observed = read(installedBinary, stdout);
    expect([observed.machine, observed.version?.text]).toEqual([machine, version]);
    if (broken === undefined) expect(observed.broken).toBeUndefined();
    else expect(observed.broken).toMatch(broken);
  });
});

describe('the service and files that changed since its start', () => {
  const fact = inUse('server', '/etc/systemd/system');

  it.each<[string, string, Partial<InUse>]>([
    [
      'running',
      'LoadState=loaded\nActiveState=active\nUnitFileState=enabled\nInvocationID=8f1c\n',
      { state: 'active', enabled: true, invocation: '8f1c', newerThanStart: [] },
    ],
    [
      'running with an old config',
      'LoadState=loaded\nActiveState=active\nUnitFileState=enabled\nInvocationID=8f1c\n/etc/rancher/k3s/config.yaml\n/usr/local/bin/k3s\n',
      { newerThanStart: ['/etc/rancher/k3s/config.yaml', '/usr/local/bin/k3s'] },
    ],
    [
      'not installed',
      'LoadState=not-found\nActiveState=inactive\nUnitFileState=\nInvocationID=\n',
      { state: 'absent', enabled: false, invocation: '' },
    ],
    [
      'restarting again and again',
      'LoadState=loaded\nActiveState=activating\nUnitFileState=enabled\nInvocationID=\n',
      { state: 'activating' },
    ],
    [
      'failed',
      'LoadState=loaded\nActiveState=failed\nUnitFileState=disabled\nInvocationID=\n',
      { state: 'failed', enabled: false },
    ],
    [
      'reloading counts as running',
      'LoadState=loaded\nActiveState=reloading\nUnitFileState=enabled\nInvocationID=1\n',
      { state: 'active' },
    ],
    [
      'running under OpenRC',
      'LoadState=loaded\nOpenRC=0\nUnitFileState=enabled\nInvocationID=1234\n',
      { state: 'active', enabled: true, invocation: '1234' },
    ],
    ['stopped under OpenRC', 'LoadState=loaded\nOpenRC=3\n', { state: 'inactive', enabled: false }],
    ['crashed under OpenRC', 'LoadState=loaded\nOpenRC=32\n', { state: 'failed' }],
    ['not there under OpenRC', 'OpenRC=1\n', { state: 'absent' }],
  ])('%s', (_name, stdout, expected) => {
    expect(read(fact, stdout)).toMatchObject(expected);
  });

  it('a file that a plan will write counts as changed, once, if k3s runs', () => {
    const running = read(fact, 'LoadState=loaded\nActiveState=active\nInvocationID=1\n');
    expect(withNewer(withNewer(running, '/a', '/b'), '/a').newerThanStart).toEqual(['/a', '/b']);
    const absent = read(fact, 'LoadState=not-found\n');
    expect(withNewer(absent, '/a')).toBe(absent);
  });
});

const mark = '--- fleet: next file ---';

describe('files of the install script', () => {
  const unit = `[Unit]
Description=Lightweight Kubernetes

[Service]
Type=notify
EnvironmentFile=-/etc/systemd/system/k3s.service.env
ExecStartPre=-/sbin/modprobe overlay
ExecStart=/usr/local/bin/k3s \\
    server \\
\t'--node-label' \\
\t'a=b c' \\

`;
  const systemd = (more: Partial<Record<'uninstaller' | 'other' | 'mode' | 'unit' | 'env', string>>) =>
    `systemd\n/etc/systemd/system/k3s.service.env\n${more.uninstaller ?? 'yes'}\n${more.other ?? 'no'}\n${more.mode ?? '600'}\n${mark}\n${more.unit === undefined ? `present\n${unit}` : more.unit}\n${mark}\n${more.env ?? "K3S_TOKEN='to ken'\nHTTP_PROXY=http://p:3128\n"}`;
  const fact = installation('server', '/etc/systemd/system');

  it('under systemd', () => {
    const observed = read(fact, systemd({}));
    expect(observed).toMatchObject({
      manager: 'systemd',
      envPath: '/etc/systemd/system/k3s.service.env',
      args: ['server', '--node-label', 'a=b c'],
      envMode: '0600',
      uninstaller: true,
      otherRole: false,
    });
    expect([...observed.env].map(([name, value]) => [name, value.reveal()])).toEqual([
      ['K3S_TOKEN', 'to ken'],
      ['HTTP_PROXY', 'http://p:3128'],
    ]);
    expect(inspect(observed, { depth: 9 }), 'its token').not.toContain('to ken');
  });

  it('nothing', () => {
    expect(read(fact, systemd({ uninstaller: 'no', mode: 'none', unit: '', env: '' }))).toMatchObject({
      args: undefined,
      env: new Map(),
      envMode: undefined,
      uninstaller: false,
    });
  });

  it('a unit without a command, made by hand', () => {
    expect(read(fact, systemd({ unit: 'present\n[Service]\n' })).args).toEqual([]);
  });

  it('the other role', () => {
    expect(read(fact, systemd({ other: 'yes' })).otherRole).toBe(true);
  });

  it('under OpenRC', () => {
    const script = `#!/sbin/openrc-run
depend() { after network-online; want cgroups; }
start_pre() { rm -f /tmp/k3s.*; }
supervisor=supervise-daemon
name=k3s
command="/usr/local/bin/k3s"
command_args="server \\
\t'--node-label' \\
\t'a=b c' \\
    >>/var/log/k3s.log 2>&1"
output_log=/var/log/k3s.log
set -o allexport
if [ -f /etc/environment ]; then sourcex /etc/environment; fi
if [ -f /etc/rancher/k3s/k3s.env ]; then sourcex /etc/rancher/k3s/k3s.env; fi
`;
    const observed = read(
      fact,
      `openrc\n/etc/rancher/k3s/k3s.env\nyes\nno\n600\n${mark}\npresent\n${script}\n${mark}\nK3S_TOKEN="a"\n`,
    );
    expect(observed).toMatchObject({ manager: 'openrc', args: ['server', '--node-label', 'a=b c'] });
  });

  it('without any service manager', () => {
    expect(read(fact, `none\n\nno\nno\nnone\n${mark}\n\n${mark}\n`)).toMatchObject({
      manager: 'none',
      args: undefined,
    });
  });

  it('an answer that makes no sense is no value', () => {
    expect(() => read(fact, 'upstart\n')).toThrow(/upstart/);
  });
});

describe('the nodes', () => {
  const unmarked = { labels: {}, taints: [], byFleet: { labels: [], taints: [] } };
  const bare = {
    ready: false,
    readyMessage: '',
    etcdVoter: undefined,
    version: '',
    unschedulable: false,
    cordonedByFleet: false,
    drainedFor: undefined,
    controlPlane: false,
    addresses: [],
    marks: unmarked,
    reported: { at: 0, bootId: '' },
  };

  const address = (...addresses: string[]) =>
    addresses.map((each) => ({ type: 'InternalIP', address: each }));
  const conditions = (ready: string, message?: string, voter?: string) => [
    ...(voter === undefined ? [] : [{ type: 'EtcdIsVoter', status: voter }]),
    { type: 'Ready', status: ready, message, lastHeartbeatTime: '2026-01-01T00:00:05Z' },
  ];
  const reported = { at: Date.parse('2026-01-01T00:00:05Z') / 1000, bootId: '' };
  const controlPlane = { 'node-role.kubernetes.io/control-plane': 'true' };
  const objects = [
    {
      metadata: {
        name: 's1',
        labels: { disk: 'ssd', ...controlPlane },
        annotations: { 'fleet.k3s/marks': '{"labels":["disk"],"taints":["dedicated:NoSchedule"]}' },
      },
      spec: {
        taints: [
          { effect: 'NoSchedule', key: 'dedicated', value: 'db' },
          { effect: 'NoExecute', key: 'gone' },
        ],
      },
      status: {
        conditions: conditions('True', 'kubelet is posting ready status', 'True'),
        nodeInfo: { kubeletVersion: 'v1.33.4+k3s1', bootID: 'b1' },
        addresses: address('10.0.0.1', 's1'),
      },
    },
    {
      metadata: {
        name: 'a1',
        annotations: {
          'fleet.k3s/cordoned-by': 'fleet',
          'fleet.k3s/drained-for': 'v1.33.4+k3s1',
          'fleet.k3s/marks': 'no JSON',
        },
      },
      spec: { unschedulable: true },
      status: {
        conditions: conditions('Unknown', 'Kubelet stopped\tposting node status.'),
        nodeInfo: { kubeletVersion: 'v1.32.1+k3s1' },
        addresses: address('10.0.0.3'),
      },
    },
    { metadata: { name: 's2' }, status: { conditions: conditions('True', 'x', 'False') } },
    { metadata: { name: 'a2' } },
  ];
  const nodesOf = (items: unknown) => readFrom({ '/api/v1/nodes': items }, k3sNodes);

  it('as the API sends them', async () => {
    const observed = await nodesOf(objects);
    expect(observed).toEqual({
      nodes: [
        {
          name: 's1',
          ready: true,
          readyMessage: 'kubelet is posting ready status',
          reported: { ...reported, bootId: 'b1' },
          etcdVoter: true,
          version: 'v1.33.4+k3s1',
          unschedulable: false,
          cordonedByFleet: false,
          drainedFor: undefined,
          controlPlane: true,
          addresses: ['10.0.0.1', 's1'],
          marks: {
            labels: { disk: 'ssd', ...controlPlane },
            taints: [
              { key: 'dedicated', value: 'db', effect: 'NoSchedule' },
              { key: 'gone', value: '', effect: 'NoExecute' },
            ],
            byFleet: { labels: ['disk'], taints: ['dedicated:NoSchedule'] },
          },
        },
        {
          name: 'a1',
          ready: false,
          readyMessage: 'Kubelet stopped\tposting node status.',
          reported,
          etcdVoter: undefined,
          version: 'v1.32.1+k3s1',
          unschedulable: true,
          cordonedByFleet: true,
          drainedFor: 'v1.33.4+k3s1',
          controlPlane: false,
          addresses: ['10.0.0.3'],
          marks: unmarked,
        },
        { ...bare, name: 's2', ready: true, readyMessage: 'x', reported, etcdVoter: false },
        { ...bare, name: 'a2' },
      ].map((node) => ({ ...node, object: {} })),
    });
  });

  it.each<[string, string, string | undefined, boolean | undefined]>([
    ['v1.28.3+k3s2', 'True', undefined, true],
    ['v1.28.3+k3s2', 'Unknown', undefined, false],
    ['v1.24.17+k3s1', 'True', undefined, true],
    ['v1.28.4+k3s2', 'True', undefined, undefined],
    ['v1.27.8+k3s2', 'True', 'False', false],
  ])(
    '%s that is Ready: %s and EtcdIsVoter: %s, of an etcd member',
    async (kubeletVersion, ready, voter, votes) => {
      const labels = { 'node-role.kubernetes.io/etcd': 'true' };
      const status = { conditions: conditions(ready, '', voter), nodeInfo: { kubeletVersion } };
      const observed = await nodesOf([{ metadata: { name: 's1', labels }, status }]);
      expect(observed).toMatchObject({ nodes: [{ etcdVoter: votes }] });
    },
  );

  it('an agent cannot give itself a vote in etcd', async () => {
    const items = [{ metadata: { name: 'a1' }, status: { conditions: conditions('True', '', 'True') } }];
    expect(await nodesOf(items)).toMatchObject({ nodes: [{ etcdVoter: undefined }] });
  });

  it.each<[string, object, object]>([
    ['a server', controlPlane, { etcdVoter: false, memberUnreported: true }],
    ['a server without an API', {}, { etcdVoter: undefined }],
  ])('%s whose etcd member is not reported yet', async (_what, labels, expected) => {
    const metadata = { name: 's1', labels, annotations: { 'etcd.k3s.cattle.io/node-name': 's1-0a1b2c3d' } };
    const status = { conditions: conditions('True'), nodeInfo: { kubeletVersion: 'v1.36.3+k3s1' } };
    expect(await nodesOf([{ metadata, status }])).toMatchObject({
      nodes: [expected],
    });
  });

  it('an empty cluster is not the same as an API that does not answer', async () => {
    expect(await nodesOf([])).toEqual({ nodes: [] });
    expect(await nodesOf(new ApiFailure('refused'))).toEqual({ unavailable: 'refused' });
  });

  it('an agent asks for the Node in its certificate', async () => {
    const api = apiWith({ userName: 'system:node:a1', '/api/v1/nodes': [] });
    await readFrom(api, agentNode('/data'));
    expect(api.asked).toEqual(['/api/v1/nodes?fieldSelector=metadata.name=a1']);
  });

  it.each([
    ['ok', true],
    [new ApiFailure('Unauthorized'), 'Unauthorized'],
    [
      new ApiFailure(
        '[+]ping ok\n[-]etcd failed: reason withheld\n[-]poststarthook/rbac/bootstrap-roles failed: reason withheld\nreadyz check failed',
      ),
      'not ready yet: etcd, poststarthook/rbac/bootstrap-roles',
    ],
  ])('readyz %j is %j', async (answer, ready) => {
    expect(await readFrom({ '/readyz': answer }, apiReady)).toBe(ready);
  });
});

describe('the data of a server', () => {
  const fact = serverData(directories);

  it('has its token as a secret', () => {
    const observed = read(fact, `token K10${'a'.repeat(64)}::server:hunter2\nservice running\n`);
    expect(observed.running).toBe(true);
    expect(observed.token?.reveal()).toContain('hunter2');
    expect(inspect(observed, { depth: 9 }) + JSON.stringify(observed)).not.toContain('hunter2');
  });

  it('an unknown answer is an error, and never taken as "no data"', () => {
    expect(() => read(fact, '')).toThrow(/datastore/);
  });
});

describe('a start in progress', () => {
  const fact = startState('agent');

  const line = (level: string, message: string) =>
    `time="2026-01-01T00:00:05Z" level=${level} msg=${JSON.stringify(message)}`;
  const systemd = (rest: string) => `ActiveState=activating\nSubState=start\nInvocationID=ab\n${rest}`;

  it('says what k3s waits for, not what it answers to others or runs', () => {
    const refused = 'Failed to validate connection to cluster at https://s1:6443: "x"';
    const said = [
      line('error', refused),
      line('error', refused),
      line('error', 'Sending HTTP/2.0 503 response to 10.0.0.9:1: starting'),
      line('error', 'Failed to validate connection: dial tcp 127.0.0.1:6443: connect: connection refused'),
      line('info', 'Running kubelet --a=b'),
    ].map((text) => `Said=${text}\n`);
    expect(read(fact, systemd(`NRestarts=0\n${said.join('')}Log=I1220 klog`))).toMatchObject({
      state: 'activating',
      invocation: 'ab',
      restarts: 0,
      lastLog: refused,
      complaint: { text: refused, times: 2 },
    });
  });

  it.each([
    'token CA hash does not match the Cluster CA certificate hash: a != b',
    'failed to get CA certs: Get "https://127.0.0.1:6444/cacerts": EOF',
    'CA cert validation failed: tls: failed to verify certificate',
  ])('knows the join error of an agent of v1.30.0: %s', (text) => {
    const said = `Said=${line('error', text)}\n`;
    expect(read(fact, systemd(`NRestarts=0\n${said}${said}`)).complaint).toEqual({ text, times: 2 });
  });

  it('knows a database that refuses it', () => {
    const refused = 'Failed to ping database connection: pq: password authentication failed for user "k3s"';
    const said = `Said=${line('error', refused)}\n`.repeat(3);
    expect(read(fact, systemd(`NRestarts=0\n${said}`))).toMatchObject({
      complaint: { text: refused, times: 3 },
    });
  });

  it('without one, has the last line of k3s, or else of its components', () => {
    const starting = line('info', 'Starting k3s');
    expect(read(fact, systemd(`NRestarts=0\nSaid=${starting}\nLog=klog`))).toMatchObject({
      lastLog: 'Starting k3s',
    });
    expect(read(fact, systemd('NRestarts=0\nLog=plain text = here'))).toMatchObject({
      lastLog: 'plain text = here',
    });
  });

  const asked = line('error', 'Shutdown request received: "apiserver exited: unknown flag: --x"');
  const fatal = line('fatal', 'Error: preparing server: listen tcp :6443: bind: address already in use');

  it('knows why the starts since the last one by hand ended', () => {
    const before = 'Start=!panic: of an older start\n';
    const state = read(fact, systemd(`NRestarts=2\n${before}Start=!${asked}\nStart=!${fatal}\nStart=x`));
    expect(state).toMatchObject({
      earlier: [
        'apiserver exited: unknown flag: --x',
        'preparing server: listen tcp :6443: bind: address already in use',
      ],
      lastWords: 'preparing server: listen tcp :6443: bind: address already in use',
    });
    expect(state.ending).toBeUndefined();
  });

  it.each([
    ['is ending', 'ActiveState=active\nSubState=running', `!${asked}`, 'apiserver exited: unknown flag: --x'],
    [
      'has ended without a reason',
      'ActiveState=activating\nSubState=auto-restart',
      'code=killed',
      'code=killed',
    ],
    ['runs', 'ActiveState=active\nSubState=running', 'x', undefined],
    ['was stopped', 'ActiveState=inactive\nSubState=dead', `!${asked}`, undefined],
  ])('of one that %s', (_what, shown, last, ending) => {
    expect(read(fact, `${shown}\nNRestarts=0\nStart=${last}\n`).ending).toBe(ending);
  });

  it('with OpenRC, counts the reasons since its process began', () => {
    const log = `Start=!${line('fatal', 'Error: old').replace('05Z', '01Z')}\nStart=!${fatal}\nStart=!panic: x\n`;
    const at = Date.parse('2026-01-01T00:00:03Z') / 1000;
    expect(read(fact, `ActiveState=active\n${log}StartedAt=${at}\nBootId=b\n`)).toMatchObject({
      started: { at, bootId: 'b' },
      restarts: 1,
      earlier: ['preparing server: listen tcp :6443: bind: address already in use'],
      ending: 'panic: x',
    });
    const again = `Start=${line('info', 'Starting k3s v1.36.3+k3s1')}\n`;
    const up = read(fact, `ActiveState=active\n${log}${again}StartedAt=${at}\nBootId=b\n`);
    expect([up.ending, up.restarts]).toEqual([undefined, 2]);
  });

  it('shortens long log lines', () => {
    expect(read(fact, `ActiveState=active\nLog=${'x'.repeat(5000)}\n`).lastLog.length).toBeLessThan(400);
  });
});

describe('facts of the control node', () => {
  const folder = mkdtempSync(join(tmpdir(), 'fleet-facts-'));
  afterAll(() => rmSync(folder, { recursive: true, force: true }));
  const script = '#!/bin/sh\n# INSTALL_K3S_EXEC and so on\n';

  it('an exact version needs no channel server', async () => {
    expect((await desiredRelease('v1.33.4+k3s1', 'https://unused.invalid').read()).text).toBe('v1.33.4+k3s1');
    await expect(desiredRelease('v1.33.4', 'https://unused.invalid').read()).rejects.toMatchObject({
      code: 'K3S_VERSION_FORM',
    });
  });

  it('the install script is read, and checked', async () => {
    const path = join(folder, 'install.sh');
    writeFileSync(path, script);
    expect(await installScript({ from: path }).read()).toBe(script);
    await expect(installScript({ from: path, sha256: 'a'.repeat(64) }).read()).rejects.toMatchObject({
      code: 'INSTALL_SCRIPT_WRONG',
      message: expect.stringContaining('sha256'),
    });
    await expect(installScript({ from: join(folder, 'none') }).read()).rejects.toMatchObject({
      code: 'FILE_UNREADABLE',
    });
  });

  it.each([
    ['an error page', '<html>404</html>'],
    ['another script', '#!/bin/sh\nrm -rf /\n'],
    ['no script', 'INSTALL_K3S_EXEC'],
    ['an endless one', `${script}${'#'.repeat(1024 * 1024)}`],
  ])('%s is not run as the install script', async (_what, text) => {
    const path = join(folder, 'wrong.sh');
    writeFileSync(path, text);
    await expect(installScript({ from: path }).read()).rejects.toMatchObject({
      code: 'INSTALL_SCRIPT_WRONG',
    });
  });
});
