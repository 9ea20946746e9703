import { sh } from '../../../core/shell.ts';
import type { Fact } from '../../../engine/fact.ts';

/** The device of fleet's routes. Its prefix makes it one of `innerInterfaces`. */
export const routeDevice = 'kube-fleet0';
export const routeService = 'fleet-k3s-service-route';

/** The file of the service, and the link that starts it at boot. */
export const routeServicePaths = {
  systemd: {
    file: `/etc/systemd/system/${routeService}.service`,
    link: `/etc/systemd/system/multi-user.target.wants/${routeService}.service`,
  },
  openrc: { file: `/etc/init.d/${routeService}`, link: `/etc/runlevels/default/${routeService}` },
} as const;

/** The routes that cover a whole network. */
export interface Coverage {
  readonly byFleet: boolean;
  /** Whether the best of the other routes, such as the default route, leads somewhere. */
  readonly byOthers: boolean;
  /** A route such as `blackhole 10.43.0.0/16`, which takes precedence over fleet's. */
  readonly blockedBy: string | undefined;
}

export interface ServiceRoutes {
  readonly init: keyof typeof routeServicePaths;
  /** The path of `ip`; empty if the host has none. */
  readonly ip: string;
  /** The unit or init script; empty if there is none. */
  readonly service: string;
  readonly enabled: boolean;
  readonly hasDevice: boolean;
  /** By network; lacks those whose routes cannot be listed. */
  readonly coverage: ReadonlyMap<string, Coverage>;
}

const mark = '--- fleet: service ---';

/** The routes of the main table that cover some networks, and fleet's service that adds them. Source: `ip route show match`. */
export function serviceRoutes(networks: readonly string[]): Fact<ServiceRoutes> {
  const { systemd, openrc } = routeServicePaths;
  return {
    key: `address:service-routes ${networks.join(' ')}`,
    sh: sh`if [ -d /run/systemd/system ]; then echo systemd; set -- ${[systemd.file, systemd.link]}; else echo openrc; set -- ${[openrc.file, openrc.link]}; fi
command -v ip || echo
[ ! -L "$2" ] || echo enabled
[ ! -e /sys/class/net/${routeDevice} ] || echo device
for network in ${networks}; do
  case $network in *:*) family=-6 ;; *) family=-4 ;; esac
  routes=$(ip "$family" route show match "$network" 2> /dev/null) || continue
  echo "network $network"
  # Without the lifetime, which changes every second.
  while read -r route; do echo "route \${route%% expires *}"; done <<ROUTES
$routes
ROUTES
done
echo ${mark}; [ ! -e "$1" ] || cat "$1"`,
    parse: ({ stdout }) => {
      const [state = '', service = ''] = stdout.split(`${mark}\n`);
      const [head = '', ...parts] = state.split(/^network /m);
      const [init, ip = '', ...flags] = head.split('\n');
      return {
        init: init === 'systemd' ? 'systemd' : 'openrc',
        ip,
        service,
        enabled: flags.includes('enabled'),
        hasDevice: flags.includes('device'),
        coverage: new Map(
          parts.map((part) => {
            const [network = '', ...routes] = part.split('\n');
            return [network, coverageOf(network, routes)];
          }),
        ),
      };
    },
  };
}

function coverageOf(network: string, lines: readonly string[]): Coverage {
  // route default via 10.0.0.1 dev eth0 proto dhcp metric 100
  // route unreachable 10.0.0.0/8
  const routes = lines
    .flatMap((line) => {
      const [, text, type, prefix] =
        /^route ((?:(unreachable|blackhole|prohibit|throw) )?(?:default|[\da-f.:]+\/(\d+)))(?: |$)/.exec(
          line,
        ) ?? [];
      if (text === undefined) return [];
      const isOwn = line.includes(` dev ${routeDevice} `);
      // BusyBox prints the highest metric as -1.
      const metric = Number(/ metric (-?\d+)/.exec(line)?.[1] ?? 0) >>> 0;
      return [{ text, isOwn, rejects: type !== undefined, prefix: Number(prefix ?? 0), metric }];
    })
    .sort((one, other) => other.prefix - one.prefix || one.metric - other.metric);
  const best = routes.find(({ isOwn }) => !isOwn);
  return {
    byFleet: routes.some(({ isOwn }) => isOwn),
    byOthers: best?.rejects === false,
    blockedBy: best?.rejects === true && network.endsWith(`/${best.prefix}`) ? best.text : undefined,
  };
}
