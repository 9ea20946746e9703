import { oncePer } from '../../core/once-per.ts';
import { withSecretsRevealed } from '../../core/secrets/secret.ts';
import { commaParts, listed } from '../../core/words.ts';
import type { Fact } from '../../engine/fact.ts';
import type { Host } from '../../engine/fleet.ts';
import { type Listener, listeners, listenersBesideK3s } from '../facts/preflight.ts';
import { needsOf } from '../host/firewall-needs.ts';
import { allowsTakeover } from '../inventory/allowed-takeover.ts';
import { hasChart } from '../inventory/charts/known/has-chart.ts';
import { nodeMarksOf } from '../inventory/node-marks.ts';
import { clusterCharts } from '../node-view/cluster-charts.ts';
import { componentFlags } from '../rules/component-settings.ts';
import { effectiveSetting, type SettingSources } from '../rules/effective-setting.ts';
import { runsKubelet } from '../rules/kubelet-kernel.ts';
import type { Role } from '../rules/paths.ts';
import { skipped } from './check-query.ts';
import { type CheckedHost, isFresh } from './checked-host.ts';
import { defineCheck } from './define-check.ts';
import { error, type Problem, warning } from './finding.ts';

interface LocalPort {
  readonly port: number;
  readonly what: string;
  /** Whether k3s listens on more than the loopback address. */
  readonly isPublic: boolean;
}

/** The TCP ports without which k3s does not start, even if no other node connects to them. */
function localPorts(role: Role, sources: SettingSources, hasEtcd: boolean): readonly LocalPort[] {
  const value = (key: string): string | undefined => effectiveSetting(key, sources);
  const one = (what: string, port: string | number, isPublic = false): LocalPort => ({
    what,
    port: Number(port),
    isPublic,
  });
  const kubelet = componentFlags('kubelet-arg', sources);
  const kubeletPorts = runsKubelet(sources) ? [one('kubelet', kubelet.get('port') ?? 10250, true)] : [];
  if (role === 'agent')
    return [...kubeletPorts, one('load balancer of the agent', value('lb-server-port') ?? 6444)];
  const component = (name: string, port: number): readonly LocalPort[] =>
    value(`disable-${name}`) === 'true'
      ? []
      : [one(`kube-${name}`, componentFlags(`kube-${name}-arg`, sources).get('secure-port') ?? port)];
  return [
    ...kubeletPorts,
    one('kube-apiserver', value('apiserver-port') ?? Number(value('https-listen-port') ?? 6443) + 1),
    ...component('controller-manager', 10257),
    ...component('scheduler', 10259),
    ...(hasEtcd ? [2379, 2380, 2381, 2382].map((port) => one('etcd', port)) : []),
  ];
}

const portCheck = defineCheck({
  name: 'port',
  seen: 'Another program listens on a TCP or UDP port that k3s needs, and k3s does not run. Leftovers of a stopped k3s (pods, network devices) are ignored.',
  why: 'k3s exits when it starts, or the pod network does not come up (for example because of another VXLAN on 8472).',
  fix: 'Stop the program or move it to another port. `ss -ltnp` and `ss -lunp` show which one it is.',
  onRunningNode: 'warning',
  queries: { listeners },
  judge({ host, role, inventoryHost, fleet, service, setup, listeners: found = [] }) {
    if (service?.state === 'active' || service?.state === 'activating') return [];
    const { openings } = needsOf(inventoryHost, fleet);
    const local = localPorts(role, setup.desired, setup.hasEtcd);
    return found.flatMap(({ protocol, port, program, boundTo }): readonly Problem[] => {
      const needed =
        openings.find((one) => one.protocol === protocol && one.first <= port && port <= one.last) ??
        local.find(
          (one) => protocol === 'tcp' && one.port === port && (boundTo !== 'external' || one.isPublic),
        );
      if (needed === undefined) return [];
      const owner = program === '' ? 'a program' : program;
      const list = protocol === 'tcp' ? 'ss -ltnp' : 'ss -lunp';
      const evidence = `${owner} listens on ${port}/${protocol}, which k3s needs (${needed.what})`;
      const fix = `Stop ${program === '' ? `it (${list} shows the process)` : program}, or move it to another port.`;
      return [error(host, evidence, fix)];
    });
  },
});

/** Kubernetes redirects these ports with firewall rules, so no program gets an error. */
export const portTakeoverCheck = defineCheck({
  name: 'port-takeover',
  seen: 'A program listens on 80 or 443 while Traefik and ServiceLB are on: an error on a host without k3s, and on all hosts if the run turns them on. A warning if the servers are managed elsewhere, or if values or labels may keep the ports free. Also a warning if a program on a host without k3s listens in the range of NodePort Services.',
  why: 'Kubernetes redirects such ports with firewall rules on every node. The program continues to listen and reports no error, but its clients reach the cluster.',
  fix: 'Set `disable: [traefik]` or `disable: [servicelb]` in `server_config_yaml`, or move the program to other ports. To give the ports to the cluster, set `allow_takeover: [ports]`. For NodePorts, set `service-node-port-range`.',
  onRunningNode: 'error',
  queries: { listeners, listenersBesideK3s: skipped as Fact<readonly Listener[] | undefined> },
  judge(host, hosts) {
    if (!isFresh(host) && !isIngressTurnedOn(hosts)) return [];
    // The config files of a server may have settings that the inventory lacks.
    const cluster = hosts.find(({ role }) => role === 'server')?.setup.desired ?? host.setup.ofServer;
    const exposed = (host.listenersBesideK3s ?? host.listeners ?? []).filter(
      ({ protocol, boundTo }) => protocol === 'tcp' && boundTo !== 'loopback',
    );
    return [
      ...ingressPorts(host, exposed, cluster),
      ...(isFresh(host) ? nodePorts(host, exposed, cluster) : []),
    ];
  },
});

/** Hosts with k3s list their ports only if the run turns the ingress on. */
export function portRetests(
  hosts: readonly CheckedHost[],
): ReadonlyMap<string, { readonly listenersBesideK3s: Fact<unknown> }> {
  const installed = isIngressTurnedOn(hosts) ? hosts.filter((one) => !isFresh(one)) : [];
  return new Map(installed.map(({ host }) => [host, { listenersBesideK3s }]));
}

export const portChecks = [portCheck, portTakeoverCheck];

/** Charts whose Service has the type LoadBalancer and the ports 80 and 443 by default. */
const ingressCharts: readonly string[] = ['ingress-nginx', 'nginx-ingress', 'traefik'];

/** @param replaced the components that charts replace, if the settings lack them */
function ingressOf(
  { node }: CheckedHost,
  cluster: SettingSources | undefined,
  replaced: readonly string[],
): string | undefined {
  const disabled = [...commaParts((cluster && effectiveSetting('disable', cluster)) ?? ''), ...replaced];
  if (disabled.includes('servicelb')) return undefined;
  if (!disabled.includes('traefik')) return 'Traefik';
  const chart = ingressCharts.find((name) => hasChart(clusterCharts(node), name));
  return chart && `the chart ${chart}`;
}

/** Whether the installed servers redirect no traffic, and will. */
const isIngressTurnedOn = oncePer((hosts: readonly CheckedHost[]): boolean => {
  const servers = hosts.filter(({ role, setup }) => role === 'server' && setup.installed !== undefined);
  return (
    servers.some((one) => ingressOf(one, one.setup.desired, one.setup.replaced) !== undefined) &&
    servers.every((one) => ingressOf(one, one.setup.installed, []) === undefined)
  );
});

/** @see https://docs.k3s.io/networking/networking-services#service-load-balancer */
function ingressPorts(
  checked: CheckedHost,
  exposed: readonly Listener[],
  cluster: SettingSources | undefined,
): readonly Problem[] {
  const { host, setup, inventoryHost } = checked;
  const web = exposed.filter(({ port }) => port === 80 || port === 443);
  if (web.length === 0 || !runsKubelet(setup.desired)) return [];
  const ingress = ingressOf(checked, cluster, setup.replaced);
  if (ingress === undefined) return [];
  const evidence = `${listenersText(web)}; ServiceLB will redirect that traffic to ${ingress}${cluster === undefined ? ', unless the servers disable one of them' : ''}`;
  const fix =
    ingress === 'Traefik'
      ? 'To keep the ports, set disable: [traefik] in server_config_yaml, or disable: [servicelb] to keep Traefik on NodePorts. Or move the program to other ports.'
      : 'To keep the ports, set disable: [servicelb] in server_config_yaml, or give the Service of the chart other ports.';
  return cluster === undefined || allowsTakeover(inventoryHost, 'ports') || mayKeepPorts(checked)
    ? [warning(host, evidence, fix)]
    : [
        error(
          host,
          evidence,
          `${fix} To give the ports to the cluster, set allow_takeover: [ports] for ${host}.`,
        ),
      ];
}

/** Once a node has this label, ServiceLB runs only where it is `true`. */
const enableLabel = 'svccontroller.k3s.cattle.io/enablelb';

/** Whether the inventory keeps ServiceLB off this node, or has values that give the ingress other ports or another type of Service. */
function mayKeepPorts({ node, inventoryHost }: CheckedHost): boolean {
  const labelOf = (host: Host): string | undefined => nodeMarksOf(host).labels[enableLabel];
  const isLeftOut =
    labelOf(inventoryHost) !== 'true' && node.cluster.nodes.some((one) => labelOf(one) !== undefined);
  const charts = clusterCharts(node).filter(({ name }) =>
    [...ingressCharts, 'traefik-values'].includes(name),
  );
  const values = JSON.stringify(withSecretsRevealed(charts.map(({ values, source }) => [values, source])));
  return isLeftOut || /exposedPort|"ports":\{"http|type\W+(?:ClusterIP|NodePort)/.test(values);
}

function nodePorts(
  { host }: CheckedHost,
  exposed: readonly Listener[],
  cluster: SettingSources | undefined,
): readonly Problem[] {
  const range = (cluster && effectiveSetting('service-node-port-range', cluster)) ?? '30000-32767';
  const [first = 0, last = 0] = range.split('-').map(Number);
  const inRange = exposed.filter(({ port }) => first <= port && port <= last);
  if (inRange.length === 0) return [];
  const evidence = `${listenersText(inRange)}, in the range of NodePorts (${range}); a Service that gets the same port takes over its traffic`;
  const fix =
    'Set service-node-port-range in server_config_yaml to a range without it, or move the program to another port.';
  return [warning(host, evidence, fix)];
}

/** `nginx listens on 80/tcp and 443/tcp`. */
function listenersText(listeners: readonly Listener[]): string {
  return [...new Set(listeners.map(({ program }) => program))]
    .map((program) => {
      const ports = listeners.filter((one) => one.program === program).map(({ port }) => `${port}/tcp`);
      return `${program === '' ? 'a program' : program} listens on ${listed(ports)}`;
    })
    .join(', ');
}
