/**
 * Docker settings that make a container behave like a machine, with an init system as PID 1. `fleet try` and the
 * tests start their nodes this way; the image of both is in try/.
 */

/** The privileges of a container, named after Docker's flags. */
export interface ContainerPrivileges {
  readonly privileged?: true;
  readonly capAdd?: readonly string[];
  readonly capDrop?: readonly string[];
  readonly securityOpt?: readonly string[];
}

/** The privileges for systemd, narrowest first. Only an attempt shows which ones an engine allows. */
export const machinePrivileges = {
  /** Works where `privileged` does not, because the caller itself lacks CAP_SYS_RESOURCE. */
  capabilities: {
    capAdd: ['ALL'],
    capDrop: ['SYS_RESOURCE'],
    securityOpt: ['seccomp=unconfined', 'apparmor=unconfined', 'systempaths=unconfined'],
  },
  allCapabilities: {
    capAdd: ['ALL'],
    securityOpt: ['seccomp=unconfined', 'apparmor=unconfined', 'label=disable', 'systempaths=unconfined'],
  },
  privileged: { privileged: true },
} as const satisfies Readonly<Record<string, ContainerPrivileges>>;

/** 64 MB of /run would be counted as the machine's memory if something filled it; Debian's own default is a tenth of the RAM. */
export const runFolder = { path: '/run', options: 'rw,nosuid,nodev,mode=755' };

/**
 * systemd, k3s and pods hold inotify instances, of which the kernel allows one user 128 by default, in all containers together. Without
 * any left they fail with nothing in their logs, or with "too many open files".
 */
export const inotifyInstances = { file: '/proc/sys/fs/inotify/max_user_instances', enough: 8192 };

/** A reboot ends the first process with an error code, and the machine must come back; after `docker kill` it stays down. */
export const restartPolicy = 'on-failure';

/** The nth address of an IPv4 subnet. */
export function addressIn(subnet: string, nth: number): string {
  const [base = ''] = subnet.split('/');
  const number = base.split('.').reduce((sum, part) => sum * 256 + Number(part), 0) + nth;
  return [24, 16, 8, 0].map((shift) => Math.floor(number / 2 ** shift) % 256).join('.');
}

/** Creates, inspects and removes one network. */
export interface NetworkMaker {
  create(subnet?: { readonly subnet: string; readonly gateway: string }): Promise<void>;
  subnets(): Promise<readonly string[]>;
  remove(): Promise<void>;
}

/**
 * Creates a bridge network whose containers may have fixed addresses, as machines have. Docker allows these only where the caller names the
 * subnet, and only Docker knows which is free: so let Docker choose one, then recreate the network with it.
 */
export async function makeNetwork(
  maker: NetworkMaker,
): Promise<{ readonly subnet: string; readonly gateway: string }> {
  await maker.create();
  const subnet = (await maker.subnets()).find((one) => one.includes('.'));
  await maker.remove();
  if (subnet === undefined) throw new Error('Docker made a network without an IPv4 subnet');
  const chosen = { subnet, gateway: addressIn(subnet, 1) };
  await maker.create(chosen);
  return chosen;
}
