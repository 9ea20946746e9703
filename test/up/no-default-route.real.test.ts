import { expect, test } from 'vitest';
import { realReleases } from '../fleet/k3s-artifacts.ts';
import { endedAs } from './fleet-cli.ts';
import { on, startLab } from './lab.ts';

/** The stand-in has no kube-proxy, so only a real k3s shows that a connection to a Service arrives. */

/** Docker gives a node its default route at each start. */
const isolate = `cat > /etc/systemd/system/isolate.service <<'END'
[Unit]
Before=k3s.service ssh.service
[Service]
Type=oneshot
ExecStart=/bin/sh -c 'ip route del default; echo 0 > /proc/sys/net/ipv6/conf/all/disable_ipv6; ip -6 addr add fd12::2/64 dev eth0 nodad'
[Install]
WantedBy=multi-user.target
END
systemctl enable --quiet --now isolate`;

/** An IPv6 Service in front of the node's sshd. */
const service = `k3s kubectl apply -f - <<'END'
{apiVersion: v1, kind: Service, metadata: {name: ssh}, spec: {clusterIP: "fd43::22", ipFamilies: [IPv6], ports: [{port: 22}]}}
---
{apiVersion: discovery.k8s.io/v1, kind: EndpointSlice, metadata: {name: ssh, labels: {kubernetes.io/service-name: ssh}},
 addressType: IPv6, ports: [{name: "", port: 22}], endpoints: [{addresses: ["fd12::2"]}]}
END`;

const connect = `timeout 240 bash -c 'until : <> /dev/tcp/10.96.0.1/443 && head -c 7 < /dev/tcp/fd43::22/22; do sleep 1; done'`;

test.skipIf(realReleases() === undefined)(
  'a dual-stack node without a default route reaches its Services, also after a reboot, until a reset',
  async () => {
    await using lab = await startLab({
      servers: 1,
      vars: {
        cluster_cidr: '10.42.0.0/16,fd42::/56',
        service_cidr: '10.96.0.0/16,fd43::/112',
        server_config_yaml: 'disable: [coredns, local-storage, traefik, metrics-server, servicelb]',
      },
    });
    const host = (script: string): Promise<string> => on(lab, 'server-1', script);
    await host(isolate);
    await lab.cli.up();
    await host(service);
    expect(await host(connect)).toBe('SSH-2.0');

    await host('ip link delete kube-fleet0');
    await expect(host('bash -c ": <> /dev/tcp/10.96.0.1/443"')).rejects.toThrow('Network is unreachable');
    const check = await lab.cli.run(['check', '--output', 'json'], { expect: 0 });
    expect(check.stdout).toContain('no route to the service network 10.96.0.0/16');
    const { events } = await lab.cli.up();
    expect(endedAs(events, 'changed')).toEqual(['server-1: Route to the service network']);

    await lab.nodes.restart(lab.nodes.node('server-1'));
    expect(await host(connect)).toBe('SSH-2.0');

    await host('ip route add 10.96.0.0/16 dev eth0');
    await lab.cli.run(['reset', '--yes', '--confirm', 'k3s-ansible'], { expect: 0 });
    expect(await host('ip route show root 10.96.0.0/16; ip -6 route show root fd43::/112')).toBe(
      '10.96.0.0/16 dev eth0 scope link',
    );
  },
);
