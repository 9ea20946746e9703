import { isIPv6 } from 'node:net';
import { parseNetwork } from '../../core/ip.ts';
import { notifyScriptPath, spareUnit, vipConfigPath } from '../facts/keepalived.ts';

/** A keepalived that is killed leaves them. */
export const pidFiles = { main: '/run/fleet-api-vip.pid', vrrp: '/run/fleet-api-vip-vrrp.pid' };

/** One virtual IP on one server. */
export interface VipInstance {
  readonly virtual: string;
  readonly interface: string;
  /** The server's own address in the same network. */
  readonly source: string;
  /** The other servers' addresses in that network. */
  readonly peers: readonly string[];
}

/** keepalived's config id: enables the lines that begin with `@fleet_serving`. */
const serving = 'fleet_serving';

/**
 * All servers with a working API have the same priority, so the virtual IP moves only on failure and does not fail back. VRRP is
 * unicast, because networks often drop multicast and other routers may use the same router id.
 * @param hasScript whether the host has `notifyScript`
 */
export function vipConfig(instances: readonly VipInstance[], hasScript = false): string {
  const blocks = instances.map(({ virtual, source, peers, interface: name }) => {
    const is6 = isIPv6(virtual);
    const notify = hasScript
      ? `${notifyScriptPath} ${virtual} ${name}`
      : `/bin/sh -c '${deprecation(virtual, name)}'`;
    return `
vrrp_instance fleet_api_${is6 ? 'ipv6' : 'ipv4'} {
    state BACKUP
    interface ${name}
${is6 ? '    version 3\n' : ''}    virtual_router_id ${routerId(virtual)}
    @${serving} priority 150
    @^${serving} priority 50
    advert_int 1
    unicast_src_ip ${source}
    unicast_peer {
${peers.map((peer) => `        ${peer}\n`).join('')}    }
    virtual_ipaddress {
        ${virtual}/${is6 ? 128 : 32}
    }
${is6 ? '' : `    notify_master "${notify}"\n`}}
`;
  });
  return `# Written by fleet: the virtual address of the Kubernetes API (api_vip).
global_defs {
    # Repairs caches that missed the last move.
    vrrp_garp_master_refresh 60
    # A late message would make another server take the address.
    vrrp_priority -10
    script_user root
    enable_script_security
}
${blocks.join('')}`;
}

/**
 * Marks an IPv4 address as deprecated, as keepalived itself does only for IPv6. Otherwise flannel prefers it to a leased address
 * for its tunnel, and the pods of the server are cut off when it moves.
 *
 * If keepalived has just released the address, `change` recreates it. Only a recreated address gets host scope, so `flush`
 * removes exactly that case.
 * @see compareAddrs in pkg/ip/iface.go of https://github.com/flannel-io/flannel
 */
export function deprecation(virtual: string, device: string): string {
  return `ip address change ${virtual}/32 dev ${device} scope host preferred_lft 0; ip address flush dev ${device} to ${virtual}/32 scope host`;
}

export const notifyScript: string = `#!/bin/sh
# Written by fleet. keepalived runs it with the virtual IP and its device.
${deprecation('"$1"', '"$2"')}
`;

/** From 1 to 255. */
function routerId(virtual: string): number {
  return Number((parseNetwork(virtual)?.value ?? 0n) % 255n) + 1;
}

/** Whether two configurations assign the same virtual IPs in the same way, so that keepalived can reload without releasing them. */
export function haveSameAddresses(one: string, other: string): boolean {
  const places = (text: string): string =>
    text
      .split('\n')
      .filter((line) => /^ +(?:interface|virtual_router_id|unicast_src_ip|notify_master) |\/\d+$/.test(line))
      .join();
  return places(one) === places(other);
}

/** The virtual IPs in an existing keepalived configuration. */
export function addressesIn(
  config: string,
): readonly { readonly address: string; readonly device: string }[] {
  return config.split(/^vrrp_instance /m).flatMap((block) => {
    const device = /^ +interface (\S+)$/m.exec(block)?.[1];
    const address = /virtual_ipaddress \{\s+(\S+)/.exec(block)?.[1];
    return device === undefined || address === undefined ? [] : [{ address, device }];
  });
}

export function hasVirtualAddress(config: string | undefined, virtual: string): boolean {
  return addressesIn(config ?? '').some(({ address }) => address.startsWith(`${virtual}/`));
}

/** The unicast peers of a virtual IP in an existing keepalived configuration. */
export function peersIn(config: string, virtual: string): readonly string[] {
  const block = config.split(/^vrrp_instance /m).find((one) => one.includes(` ${virtual}/`));
  const [, peers = ''] = /unicast_peer \{([^}]*)\}/.exec(block ?? '') ?? [];
  return peers.split(/\s+/).filter((word) => word !== '');
}

/**
 * While k3s serves the API, the serving unit runs keepalived with high priority. It stops with k3s, and before a planned stop, so
 * the virtual IP fails over at once. The spare unit then runs with low priority.
 */
export function vipUnits(program: string): { readonly serving: string; readonly spare: string } {
  const start = (id: string): string =>
    `${program} --dont-fork --vrrp --use-file=${vipConfigPath} --config-id=${id} --pid=${pidFiles.main} --vrrp_pid=${pidFiles.vrrp}`;
  const common = `ExecReload=/bin/kill -HUP $MAINPID
Restart=always
RestartSec=1
`;
  return {
    serving: `# Written by fleet.
[Unit]
Description=Virtual address of the Kubernetes API, while k3s serves it here
BindsTo=k3s.service
After=k3s.service network-online.target
StartLimitIntervalSec=0

[Service]
ExecStartPre=-/bin/sh -c 'systemctl stop ${spareUnit}'
ExecStart=${start(serving)}
ExecStopPost=-/bin/sh -c 'systemctl start --no-block ${spareUnit}'
${common}
[Install]
WantedBy=k3s.service
`,
    spare: `# Written by fleet.
[Unit]
Description=Virtual address of the Kubernetes API, if no server serves it
Wants=network-online.target
After=network-online.target
StartLimitIntervalSec=0

[Service]
ExecStart=${start('fleet_spare')}
${common}
[Install]
WantedBy=multi-user.target
`,
  };
}
