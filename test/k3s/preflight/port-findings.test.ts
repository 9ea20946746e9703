import { expect, it } from 'vitest';
import { type Listener, parseListeners } from '../../../src/k3s/facts/preflight.ts';
import { portTakeoverCheck } from '../../../src/k3s/preflight/port-findings.ts';
import { plainInstallation, running, stopped } from '../rules/seen-of.ts';
import { type CheckedHost, findingsFor, findingsOf, summaryFor, type TestHost } from './checked-host.ts';

const tcp = (port: number, program: string, more: Partial<Listener> = {}): Listener => ({
  protocol: 'tcp',
  port,
  program,
  ...more,
});
const web = { listeners: [tcp(80, 'nginx'), tcp(443, 'nginx')] };
const listening = (...listeners: Listener[]): CheckedHost => ({ answers: { listeners } });

it.each(['s1', 'a1'])('a web server on %s is an error, because of ServiceLB', async (on) => {
  expect(await findingsFor({ on, answers: web })).toMatchObject([
    {
      severity: 'error',
      evidence: 'nginx listens on 80/tcp and 443/tcp; ServiceLB will redirect that traffic to Traefik',
      fix: expect.stringMatching(/disable: \[traefik\].*allow_takeover: \[ports\]/),
    },
  ]);
});

it.each<[CheckedHost, RegExp]>([
  [
    listening(tcp(80, 'pihole-FTL', { boundTo: 'external' }), tcp(443, '')),
    /^error port-takeover: pihole-FTL listens on 80\/tcp, a program listens on 443/,
  ],
  [
    {
      answers: web,
      vars: {
        server_config_yaml: 'disable: [traefik]',
        charts: [{ name: 'ingress-nginx', repository: 'https://charts.invalid', version: '4.0.0' }],
      },
    },
    /to the chart ingress-nginx$/,
  ],
  [
    listening(tcp(32400, 'Plex')),
    /^warning port-takeover: Plex listens on 32400\/tcp, in the range of NodePorts/,
  ],
  [listening(tcp(10250, 'kubelet')), /^error port: kubelet listens on 10250\/tcp/],
  [
    { on: 'a1', ...listening(tcp(6444, 'haproxy', { boundTo: 'loopback' })) },
    /^error port: haproxy listens on 6444/,
  ],
  [
    { vars: { extra_server_args: '--cluster-init' }, ...listening(tcp(2379, 'etcd')) },
    /^error port: .*\(etcd\)/,
  ],
])('%j', async (host, expected) => {
  expect(await summaryFor(host)).toEqual([expect.stringMatching(expected)]);
});

it.each<CheckedHost>([
  { answers: web, vars: { server_config_yaml: 'disable: [traefik]' } },
  { answers: web, on: 'a1', vars: { extra_server_args: '--disable=metrics-server,servicelb' } },
  { answers: web, vars: { charts: [{ name: 'metallb', addresses: '10.0.0.80-99' }] } },
  { answers: web, on: 'a1', server: { parts: [{ name: '10.yaml', text: 'disable: traefik\n' }] } },
  { answers: { ...web, server: stopped } },
  listening(tcp(80, 'nginx', { boundTo: 'loopback' }), { protocol: 'udp', port: 443, program: 'wg' }),
  listening(tcp(2379, 'etcd'), tcp(6444, 'proxy', { boundTo: 'external' })),
  { on: 'a1', vars: { agent_config_yaml: 'lb-server-port: 7444' }, ...listening(tcp(6444, 'haproxy')) },
])('nothing is found for %j', async (host) => {
  expect(await summaryFor(host)).toEqual([]);
});

const enableLb = { node_labels: { 'svccontroller.k3s.cattle.io/enablelb': 'true' } };
const installedWith = (...args: string[]) => ({
  service: running,
  installation: { ...plainInstallation, args: ['server', ...args] },
});

it.each<[string, Partial<TestHost>, Partial<TestHost>, string?]>([
  ['a new node of a running cluster', { answers: installedWith() }, {}, 'error'],
  ['it is accepted', {}, { vars: { allow_takeover: 'ports' } }, 'warning'],
  ['something else is accepted', {}, { vars: { allow_takeover: ['agent'] } }, 'error'],
  ['ServiceLB runs only on other nodes', { vars: enableLb }, {}, 'warning'],
  ['ServiceLB runs on this one', { vars: enableLb }, { vars: enableLb }, 'error'],
  [
    'Traefik has other ports',
    { vars: { charts: [{ name: 'traefik', values: { ports: { web: { exposedPort: 8080 } } } }] } },
    {},
    'warning',
  ],
  ['it has happened already', { answers: installedWith() }, { answers: { ...web, service: running } }],
  [
    'the run turns Traefik on',
    { answers: installedWith('--disable=traefik') },
    { answers: { ...web, service: running } },
    'error',
  ],
  [
    'Traefik stays off',
    { answers: installedWith('--disable=traefik'), vars: { extra_server_args: '--disable=traefik' } },
    { answers: { ...web, service: running } },
  ],
])('a web server on an agent: %s', async (_case, server, agent, severity) => {
  const found = await findingsOf(portTakeoverCheck, [
    { name: 's1', ...server },
    { name: 'a1', answers: web, ...agent },
  ]);
  expect(found.map((one) => one.severity)).toEqual(severity === undefined ? [] : [severity]);
});

it.each([
  [['00000000', '0100007F'], undefined],
  [['0100007F', '00000000000000000000000001000000', '0000000000000000FFFF00000100007F'], 'loopback'],
  [['7F00000A'], 'external'],
  [['0500000A', '3500007F'], 'both'],
])('a listener on %j is bound to %s', (addresses, boundTo) => {
  const table = addresses.map((address) => `  0: ${address}:0050 00000000:0000 0A 0\n`).join('');
  expect(parseListeners(table).map((one) => one.boundTo)).toEqual([boundTo]);
});
