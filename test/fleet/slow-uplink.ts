/** A control node on a slow link, and nodes that are cut off from the release page. */
import { nodeImage } from './image.ts';
import { runOnHostNetwork } from './node-container.ts';
import type { FakeFleet } from './nodes.ts';

/**
 * Limits what this machine sends to the nodes over SSH, all together. A release server on this machine stays fast, as if it stood beside
 * the nodes. The limit goes with the network.
 */
export async function limitUplink({ network }: FakeFleet, megabitsPerSecond: number): Promise<void> {
  await runOnHostNetwork(
    await nodeImage(),
    `set -e; bridge=$(ip -o route show ${network.subnet} | cut -d ' ' -f 3)
     tc qdisc del dev $bridge root 2> /dev/null || true
     tc qdisc add dev $bridge root handle 1: htb
     tc class add dev $bridge parent 1: classid 1:1 htb rate 10gbit quantum 60000
     tc qdisc add dev $bridge parent 1:1 tbf rate ${megabitsPerSecond}mbit burst 32kb latency 200ms
     tc filter add dev $bridge parent 1: protocol ip u32 match ip dport 22 0xffff flowid 1:1`,
  );
}

/** The nodes' packets to a server vanish, as behind a firewall that drops them. */
export async function dropPacketsTo(nodes: FakeFleet, url: string): Promise<void> {
  const { hostname, port } = new URL(url);
  for (const node of nodes.nodes) {
    const { code, stderr } = await nodes.exec(
      node,
      `iptables -I OUTPUT -p tcp -d ${hostname} --dport ${port} -j DROP`,
    );
    if (code !== 0) throw new Error(`iptables failed on ${node.name}: ${stderr}`);
  }
}
