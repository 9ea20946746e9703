import { flag, flagOr, seconds, text, trimmed, words } from '../../ansible/inventory/variable-kinds.ts';

/** Variables for host preparation: firewall, swap, names, clock, reboots. */
export const machineVariables = {
  manage_firewall: flagOr(['check'])({
    scope: 'node',
    description:
      'Whether fleet opens the ports of k3s in an active firewalld, ufw or nftables. `check`: it only reports blocked ports. If unset, fleet manages a firewall that would block a node without k3s, and one that has its rules already.',
  }),
  firewall_api_clients: words({
    scope: 'server',
    setting: false,
    default: ['any'],
    description:
      'The addresses and networks that may reach the API through a managed firewall, in addition to the nodes. The default applies with `manage_firewall: true`; if both are unset, only the control node may.',
    example: ['10.0.0.0/8'],
  }),
  swap: flagOr(['keep', 'limited'])({
    scope: 'node',
    setting: 'swapLimited',
    read: (values, name) => trimmed(values, name) === 'limited',
    default: 'off',
    description:
      'Whether swap is switched off permanently (`off`), stays as it is (`keep`), or stays and may be used by burstable pods (`limited`, which needs cgroup v2). With `keep` and `limited`, swap that fleet has switched off is switched on again.',
    example: 'keep',
  }),
  allow_reboot: flag({
    scope: 'node',
    setting: false,
    default: false,
    description:
      "Whether fleet may reboot a host to prepare it for k3s. Three cases need it: a Raspberry Pi without memory cgroups, a read-only root file system (MicroOS, SLE Micro) that gets k3s' SELinux policy from airgap_dir, and a new host whose running kernel lost its modules in an upgrade. Hosts that already run k3s are rebooted one after the other.",
  }),
  allow_takeover: words({
    scope: 'node',
    setting: false,
    default: [],
    description:
      'What fleet may take over although it is in use. `settings`: unmanaged k3s settings are dropped without an approved plan. `ports`: ServiceLB takes ports 80 and 443 from a program on the host. `agent`: the host leaves another running cluster. `gateway-crds`: an upgrade replaces Gateway API CRDs of another owner; the value of the first server holds for the cluster.',
    example: ['ports'],
  }),
  reboot_timeout: seconds({
    scope: 'node',
    minimum: 1,
    default: 600,
    description: 'How many seconds to wait until a host is back after a reboot.',
  }),
  system_upgrade: flag({
    scope: 'node',
    setting: false,
    default: false,
    description:
      'Whether fleet upgrades all packages of a host and reboots it before it installs k3s. Hosts that already run k3s are not changed: use `fleet play system-upgrade.yml` for them.',
  }),
  hostname: text({
    scope: 'node',
    setting: false,
    read: trimmed,
    description:
      'The new host name of the host. If it is not set, the name is not changed. sudo looks the name up, and waits if no DNS server answers: hosts_entries prevents that.',
    example: '{{ inventory_hostname }}',
  }),
  hosts_entries: flag({
    scope: 'node',
    default: false,
    description: 'Whether /etc/hosts on every node lists all other nodes.',
  }),
  timezone: text({
    scope: 'node',
    setting: false,
    description: 'The time zone of the host. If it is not set, the time zone is not changed.',
    example: 'Europe/Berlin',
  }),
  time_sync: flag({
    scope: 'node',
    setting: false,
    default: false,
    description:
      'Whether fleet installs and starts a time service on hosts that run none, and lets it set a clock that differs from those of the other nodes.',
  }),
};
