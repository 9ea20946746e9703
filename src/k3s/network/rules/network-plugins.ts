/**
 * The kernel state that network plugins leave behind: Flannel and kube-proxy of k3s, and those that its manual names (Canal, Calico,
 * Cilium).
 * @see https://docs.k3s.io/networking/basic-network-options#custom-cni
 */

const hex = '[0-9a-f]';

/** Shell patterns. The host ends of pod veth pairs have 12 or 11 hex digits, unlike LXC's `lxcbr0`. */
export const pluginDevices: readonly string[] = [
  ...['cni0', 'flannel.1', 'flannel-v6.1', 'flannel-wg', 'flannel-wg-v6', 'kube-ipvs0', 'nodelocaldns'],
  ...['cilium_*', 'lxc_health', `lxc${hex.repeat(12)}`],
  ...['vxlan.calico', 'vxlan-v6.calico', '*.cali', `cali${hex.repeat(11)}`],
];

/** Lines of `iptables-save` with a chain or a comment of a plugin, as an extended regular expression. */
export const pluginRules =
  '(^:|-[Ajg] )(KUBE-|CNI-|FLANNEL|(OLD_)?CILIUM_|cali-)|--comment "?(cilium(-feeder)?:|cali:|flanneld )';

/** Cilium's BPF programs stay attached to devices and to the root cgroup for as long as their links are pinned here. */
export const ciliumPins = '/sys/fs/bpf/cilium';
