const coreutils = `base64 basename cat chmod chown cksum cp cut date dd df dirname env expr head id install ln ls mkdir mktemp mv od printenv
readlink rm rmdir seq sha256sum sleep sort stat sync tail tee timeout touch tr true truncate uname uniq wc`;

/** The programs that fleet's scripts and the install script of k3s need on every node, by package. BusyBox has all of them. */
export const nodePrograms: Readonly<Record<string, readonly string[]>> = {
  coreutils: coreutils.split(/\s+/),
  findutils: ['find', 'xargs'],
  gawk: ['awk'],
  grep: ['grep'],
  sed: ['sed'],
  'util-linux': ['setsid', 'swapoff', 'umount'],
};

/** Every node needs one of them, for the relay to Kubernetes' API. */
export const relayPrograms = ['bash', 'nc'] as const;

/** Programs that only some nodes need, or without which fleet does less. */
export const occasionalPrograms = ['ip', 'gzip', 'curl', 'wget', 'modprobe'] as const;
