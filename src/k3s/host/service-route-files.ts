import { routeDevice, type ServiceRoutes } from './facts/service-routes.ts';

/** Higher than the metrics of network managers, so that an administrator's route to the same network can be added, and wins. */
const metric = 32_000;

/**
 * The unit or init script that routes the networks to a bridge without ports. No packet for a Service arrives there, because
 * kube-proxy rewrites its address first. Routes on a network card vanish when its link is reconfigured, IPv6 rejects routes to `lo`,
 * and not every kernel has dummy devices, whereas k3s needs bridges anyway.
 */
export function routeServiceText(
  { init, ip }: Pick<ServiceRoutes, 'init' | 'ip'>,
  networks: readonly string[],
): string {
  const create = `${ip} link add name ${routeDevice} type bridge`;
  const configure = [
    `${ip} link set ${routeDevice} up`,
    ...networks.map((network) => `${ip} route replace ${network} dev ${routeDevice} metric ${metric}`),
  ];
  const remove = `${ip} link delete ${routeDevice}`;
  const description = 'Route to the Services of k3s, for a host without a default route';
  if (init === 'openrc')
    return `#!/sbin/openrc-run
# Written by fleet.
description="${description}"

depend() {
	after modules sysctl
	before k3s k3s-agent
}

start() {
	[ -e /sys/class/net/${routeDevice} ] || ${create} || return
${configure.map((command) => `\t${command} || return\n`).join('')}}

stop() {
	[ ! -e /sys/class/net/${routeDevice} ] || ${remove}
}
`;
  // Without a shell, so that SELinux runs each command in the domain of ip.
  return `# Written by fleet.
[Unit]
Description=${description}
Before=k3s.service k3s-agent.service

[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=-${create}
${configure.map((command) => `ExecStart=${command}\n`).join('')}ExecStop=-${remove}

[Install]
WantedBy=multi-user.target
`;
}

/** The networks in an existing unit or init script. */
export function routedNetworksIn(text: string): readonly string[] {
  return [...text.matchAll(/ route replace (\S+)/g)].map(([, network = '']) => network);
}
