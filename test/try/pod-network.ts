/**
 * A script for a machine that prints the address of a name as a pod would resolve it: from another network namespace behind a veth pair,
 * with the resolv.conf that k3s would choose.
 */
export function resolveFromPodScript(name: string, protocol: 'udp' | 'tcp'): string {
  return `mkdir -p /etc/netns/pod; cat /run/systemd/resolve/resolv.conf > /etc/netns/pod/resolv.conf
${protocol === 'tcp' ? 'echo options use-vc >> /etc/netns/pod/resolv.conf' : ''}
ip netns add pod; trap 'ip link delete pod; ip netns delete pod; rm -r /etc/netns' EXIT
ip link add pod type veth peer name eth0 netns pod
ip address add 10.42.9.1/24 dev pod; ip link set pod up
ip -n pod address add 10.42.9.2/24 dev eth0; ip -n pod link set eth0 up; ip -n pod route add default via 10.42.9.1
ip netns exec pod getent -s dns ahostsv4 ${name}. | awk '{ print $1; exit }'`;
}
