import { commaParts, listed } from '../../core/words.ts';
import { type Listener, listeners } from '../facts/preflight.ts';
import { needsOf } from '../host/firewall-needs.ts';
import { hasChart } from '../inventory/charts/known/has-chart.ts';
import { clusterCharts } from '../node/cluster-charts.ts';
import { componentFlags } from '../rules/component-settings.ts';
import { effectiveSetting, type SettingSources } from '../rules/effective-setting.ts';
import { runsKubelet } from '../rules/kubelet-kernel.ts';
import type { Role } from '../rules/paths.ts';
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
const takeoverCheck = defineCheck({
  name: 'port-takeover',
  seen: 'A program listens on 80 or 443 while Traefik and ServiceLB are on, or on a port in the range of NodePort Services. A warning, only on hosts without k3s.',
  why: 'Kubernetes redirects such ports with firewall rules on every node. The program continues to listen and reports no error, but its clients reach the cluster.',
  fix: 'Set `disable: [traefik]` or `disable: [servicelb]` in `server_config_yaml`, or move the program to other ports. For NodePorts, set `service-node-port-range`.',
  onRunningNode: 'warning',
  queries: { listeners },
  judge(host, hosts) {
    if (!isFresh(host)) return [];
    // The config files of a server may have settings that the inventory lacks.
    const cluster = hosts.find(({ role }) => role === 'server')?.setup.desired ?? host.setup.ofServer;
    const exposed = (host.listeners ?? []).filter(
      ({ protocol, boundTo }) => protocol === 'tcp' && boundTo !== 'loopback',
    );
    return [...ingressPorts(host, exposed, cluster), ...nodePorts(host, exposed, cluster)];
  },
});

export const portChecks = [portCheck, takeoverCheck];

/** Charts whose Service has the type LoadBalancer and the ports 80 and 443 by default. */
const ingressCharts: readonly string[] = ['ingress-nginx', 'nginx-ingress', 'traefik'];

/** @see https://docs.k3s.io/networking/networking-services#service-load-balancer */
function ingressPorts(
  { host, node, setup }: CheckedHost,
  exposed: readonly Listener[],
  cluster: SettingSources | undefined,
): readonly Problem[] {
  const web = exposed.filter(({ port }) => port === 80 || port === 443);
  const disabled = [
    ...commaParts((cluster && effectiveSetting('disable', cluster)) ?? ''),
    ...setup.replaced,
  ];
  if (web.length === 0 || disabled.includes('servicelb')) return [];
  const hasTraefik = !disabled.includes('traefik');
  const chart = ingressCharts.find((name) => hasChart(clusterCharts(node), name));
  if (!hasTraefik && chart === undefined) return [];
  const ingress = hasTraefik ? 'Traefik' : `the chart ${chart}`;
  const evidence = `${listenersText(web)}; ServiceLB will redirect that traffic to ${ingress}${cluster === undefined ? ', unless the servers disable one of them' : ''}`;
  const fix = hasTraefik
    ? 'To keep the ports, set disable: [traefik] in server_config_yaml, or disable: [servicelb] to keep Traefik on NodePorts. Or move the program to other ports.'
    : 'To keep the ports, set disable: [servicelb] in server_config_yaml, or give the Service of the chart other ports.';
  return [warning(host, evidence, fix)];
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
