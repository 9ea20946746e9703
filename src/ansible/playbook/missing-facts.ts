/** Facts of Ansible that fleet does not gather, without `ansible_`, and a command that shows each. */
const commands: Readonly<Record<string, string>> = {
  'devices device_links': 'lsblk --json',
  lvm: 'lvs --reportformat json',
  'bios_date bios_vendor bios_version board_name board_serial board_vendor chassis_serial chassis_vendor form_factor product_serial product_version system_vendor':
    'cat /sys/class/dmi/id/…',
  loadavg: 'cat /proc/loadavg',
  proc_cmdline: 'cat /proc/cmdline',
  processor_threads_per_core: 'lscpu --json',
  fips: 'cat /proc/sys/crypto/fips_enabled',
  iscsi_iqn: 'cat /etc/iscsi/initiatorname.iscsi',
  hostnqn: 'cat /etc/nvme/hostnqn',
  'distribution_file_path distribution_file_variety': 'cat /etc/os-release',
  user_gecos: 'getent passwd …',
};

/** By the name of the variable, such as `ansible_devices`. */
export const missingFacts: ReadonlyMap<string, string> = new Map(
  Object.entries(commands).flatMap(([names, command]) =>
    names.split(' ').map((name) => [`ansible_${name}`, command]),
  ),
);
