import { commaParts, listed } from '../../core/words.ts';
import type { Listener } from '../facts/preflight.ts';
import { hasChart } from '../inventory/charts/known/has-chart.ts';
import { componentFlags } from '../rules/component-settings.ts';
import { effectiveSetting, type SettingSources } from '../rules/effective-setting.ts';
import { runsKubelet } from '../rules/kubelet-kernel.ts';
import type { Role } from '../rules/paths.ts';
import { error, type Found, isFresh, type PreflightHost, warning } from './finding.ts';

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

/**
 * Ports that other programs use, and that k3s needs or takes over.
 * @param server a server of the cluster, if one was queried: its config files may have settings that the inventory lacks
 */
export function portFindings(host: PreflightHost, server: PreflightHost | undefined): readonly Found[] {
  const state = host.service?.state;
  if (state === 'active' || state === 'activating') return [];
  return [...conflicts(host), ...(isFresh(host) ? takeovers(host, server) : [])];
}

function conflicts({ host, role, listeners, openings, setup }: PreflightHost): readonly Found[] {
  const local = setup === undefined ? [] : localPorts(role, setup.desired, setup.hasEtcd);
  return listeners.flatMap(({ protocol, port, program, boundTo }): readonly Found[] => {
    const needed =
      openings.find((one) => one.protocol === protocol && one.first <= port && port <= one.last) ??
      local.find(
        (one) => protocol === 'tcp' && one.port === port && (boundTo !== 'external' || one.isPublic),
      );
    if (needed === undefined) return [];
    const owner = program === '' ? 'a program' : program;
    const list = protocol === 'tcp' ? 'ss -ltnp' : 'ss -lunp';
    return [
      error(
        'port',
        host,
        `${owner} listens on ${port}/${protocol}, which k3s needs (${needed.what})`,
        `Stop ${program === '' ? `it (${list} shows the process)` : program}, or move it to another port.`,
      ),
    ];
  });
}

/** Kubernetes redirects these ports with firewall rules, so no program gets an error. */
function takeovers(host: PreflightHost, server: PreflightHost | undefined): readonly Found[] {
  if (host.setup === undefined) return [];
  const cluster = server?.setup?.desired ?? host.setup.ofServer;
  const exposed = host.listeners.filter(
    ({ protocol, boundTo }) => protocol === 'tcp' && boundTo !== 'loopback',
  );
  return [...ingressPorts(host, exposed, cluster), ...nodePorts(host, exposed, cluster)];
}

/** Charts whose Service has the type LoadBalancer and the ports 80 and 443 by default. */
const ingressCharts: readonly string[] = ['ingress-nginx', 'nginx-ingress', 'traefik'];

/** @see https://docs.k3s.io/networking/networking-services#service-load-balancer */
function ingressPorts(
  { host, setup, charts = [] }: PreflightHost,
  exposed: readonly Listener[],
  cluster: SettingSources | undefined,
): readonly Found[] {
  const web = exposed.filter(({ port }) => port === 80 || port === 443);
  const disabled = [
    ...commaParts((cluster && effectiveSetting('disable', cluster)) ?? ''),
    ...(setup?.replaced ?? []),
  ];
  if (web.length === 0 || disabled.includes('servicelb')) return [];
  const hasTraefik = !disabled.includes('traefik');
  const chart = ingressCharts.find((name) => hasChart(charts, name));
  if (!hasTraefik && chart === undefined) return [];
  const ingress = hasTraefik ? 'Traefik' : `the chart ${chart}`;
  return [
    warning(
      'port-takeover',
      host,
      `${listenersText(web)}; ServiceLB will redirect that traffic to ${ingress}${cluster === undefined ? ', unless the servers disable one of them' : ''}`,
      hasTraefik
        ? 'To keep the ports, set disable: [traefik] in server_config_yaml, or disable: [servicelb] to keep Traefik on NodePorts. Or move the program to other ports.'
        : 'To keep the ports, set disable: [servicelb] in server_config_yaml, or give the Service of the chart other ports.',
    ),
  ];
}

function nodePorts(
  { host }: PreflightHost,
  exposed: readonly Listener[],
  cluster: SettingSources | undefined,
): readonly Found[] {
  const range = (cluster && effectiveSetting('service-node-port-range', cluster)) ?? '30000-32767';
  const [first = 0, last = 0] = range.split('-').map(Number);
  const inRange = exposed.filter(({ port }) => first <= port && port <= last);
  if (inRange.length === 0) return [];
  return [
    warning(
      'port-takeover',
      host,
      `${listenersText(inRange)}, in the range of NodePorts (${range}); a Service that gets the same port takes over its traffic`,
      'Set service-node-port-range in server_config_yaml to a range without it, or move the program to another port.',
    ),
  ];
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
