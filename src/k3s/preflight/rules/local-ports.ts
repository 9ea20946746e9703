import { componentFlags } from '../../rules/component-settings.ts';
import { effectiveSetting, type SettingSources } from '../../rules/effective-setting.ts';
import { runsKubelet } from '../../rules/kubelet-kernel.ts';
import type { Role } from '../../rules/paths.ts';

export interface LocalPort {
  readonly port: number;
  readonly what: string;
  /** Whether k3s listens on more than the loopback address. */
  readonly isPublic: boolean;
}

/** The TCP ports without which k3s does not start, even if no other node connects to them. */
export function localPorts(role: Role, sources: SettingSources, hasEtcd: boolean): readonly LocalPort[] {
  const value = (key: string): string | undefined => effectiveSetting(key, sources);
  const one = (what: string, port: string | number, isPublic = false): LocalPort => ({
    what,
    port: Number(port),
    isPublic,
  });
  const kubelet = componentFlags('kubelet-arg', sources);
  const ofKubelet = runsKubelet(sources) ? [one('kubelet', kubelet.get('port') ?? 10250, true)] : [];
  if (role === 'agent')
    return [...ofKubelet, one('load balancer of the agent', value('lb-server-port') ?? 6444)];
  const component = (name: string, port: number): readonly LocalPort[] =>
    value(`disable-${name}`) === 'true'
      ? []
      : [one(`kube-${name}`, componentFlags(`kube-${name}-arg`, sources).get('secure-port') ?? port)];
  return [
    ...ofKubelet,
    one('kube-apiserver', value('apiserver-port') ?? Number(value('https-listen-port') ?? 6443) + 1),
    ...component('controller-manager', 10257),
    ...component('scheduler', 10259),
    ...(hasEtcd ? [2379, 2380, 2381, 2382].map((port) => one('etcd', port)) : []),
  ];
}
