import { raw, type ShellScript, sh } from '../../core/shell.ts';
import { ciliumPins, pluginDevices, pluginRules } from '../rules/network-plugins.ts';

/**
 * Removes the devices and rules of the cluster's network. A plugin may use another backend of iptables than the host. 80 is the protocol
 * of Calico's routes.
 */
export const removePodNetwork: ShellScript = sh`for device in $(ip -o link show 2> /dev/null | sed 's/^[0-9]*: \\([^:@]*\\).*/\\1/'); do
  case $device in ${raw(pluginDevices.join('|'))}) ip link delete "$device" 2> /dev/null ;; *) continue ;; esac
  case $device in *cali*) ip route flush proto 80; ip -6 route flush proto 80 ;; esac 2> /dev/null
done
for tool in iptables ip6tables iptables-legacy ip6tables-legacy iptables-nft ip6tables-nft; do
  rules=$("$tool-save" 2> /dev/null) && printf '%s\\n' "$rules" | grep -Eq -e ${pluginRules} || continue
  printf '%s\\n' "$rules" | grep -Ev -e ${pluginRules} | "$tool-restore"
done
for family in ip ip6; do nft delete table "$family" calico 2> /dev/null; done
for name in $(ipset list -n 2> /dev/null); do case $name in cali[46]0*|cilium_*) ipset destroy "$name" ;; esac; done
rm -rf ${ciliumPins} /sys/fs/bpf/tc/globals/cilium_*`;
