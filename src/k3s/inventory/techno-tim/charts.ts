import type { Variables } from '../../../engine/fleet.ts';
import { isOfTechnoTim, PlaybookValues } from './values.ts';

type Entry = Readonly<Record<string, unknown>> & { readonly name: string };

/** The add-ons that techno-tim's playbook installs, as entries of `charts`. Defaults come from its roles. */
export function chartsOfTechnoTim(vars: Variables): readonly Entry[] {
  if (!isOfTechnoTim(vars)) return [];
  const values = new PlaybookValues(vars);
  const hasCilium = vars.has('cilium_iface');
  const hasBgp = hasCilium && values.flag('cilium_bgp', false);
  return [
    ...(hasCilium ? [cilium(values, hasBgp)] : vars.has('calico_iface') ? calico(values) : []),
    hasBgp ? ciliumBgp(values) : metallb(values),
  ];
}

function metallb(values: PlaybookValues): Entry {
  const mode = values.text('metal_lb_mode', 'layer2');
  const version = values.text('metal_lb_controller_tag_version', 'v0.14.3').replace(/^v/, '');
  // With this range kube-vip serves the Services in place of MetalLB.
  const kubeVipRanges = values.list('kube_vip_lb_ip_range');
  const ranges = kubeVipRanges.length > 0 ? kubeVipRanges : values.list('metal_lb_ip_range');
  return {
    name: 'metallb',
    // Older versions have no IPAddressPool.
    ...(/^0\.(?:\d|1[0-2])\./.test(version) || kubeVipRanges.length > 0 ? {} : { version }),
    addresses: ranges.length > 0 ? ranges : ['192.168.30.80-192.168.30.90'],
    mode,
    ...(mode === 'bgp'
      ? {
          asn: values.text('metal_lb_bgp_my_asn'),
          peers: [
            {
              address: values.text('metal_lb_bgp_peer_address'),
              asn: values.text('metal_lb_bgp_peer_asn'),
            },
          ],
          values: {
            frrk8s: { enabled: false },
            speaker: { frr: { enabled: values.text('metal_lb_type', 'native') === 'frr' } },
          },
        }
      : {}),
  };
}

/** @see https://docs.tigera.io/calico/latest/reference/installation/api */
function calico(values: PlaybookValues): readonly Entry[] {
  const isBpf = values.flag('calico_ebpf', false);
  const pool = {
    blockSize: Number(values.text('calico_blockSize', '26')),
    cidr: podNetwork(values, 'calico_cidr'),
    encapsulation: values.text('calico_encapsulation', 'VXLANCrossSubnet'),
    natOutgoing: values.text('calico_natOutgoing', 'Enabled'),
    nodeSelector: values.text('calico_nodeSelector', 'all()'),
  };
  const namespace = 'tigera-operator';
  const operator: Entry = {
    name: 'calico',
    repository: 'https://docs.tigera.io/calico/charts',
    chart: 'tigera-operator',
    version: values.text('calico_tag', 'v3.27.2'),
    namespace,
    bootstrap: true,
    wait: true,
    timeout: '15m',
    values: {
      installation: {
        calicoNetwork: {
          ipPools: [pool],
          nodeAddressAutodetectionV4: { interface: values.text('calico_iface') },
          linuxDataplane: isBpf ? 'BPF' : 'Iptables',
        },
      },
      goldmane: { enabled: false },
      whisker: { enabled: false },
      // Calico would remove the rules of kube-proxy, which k3s runs, again and again.
      ...(isBpf
        ? { defaultFelixConfiguration: { enabled: true, bpfKubeProxyIptablesCleanupEnabled: false } }
        : {}),
    },
  };
  if (!isBpf) return [operator];
  // Without kube-proxy, Calico does not reach the API through its Service.
  const endpoint = {
    apiVersion: 'v1',
    kind: 'ConfigMap',
    metadata: { name: 'kubernetes-services-endpoint' },
    data: { KUBERNETES_SERVICE_HOST: values.text('apiserver_endpoint'), KUBERNETES_SERVICE_PORT: '6443' },
  };
  return [{ name: 'calico-endpoint', namespace, bootstrap: true, objects: [endpoint] }, operator];
}

/** The values with which the playbook calls Cilium's own installer. */
function cilium(values: PlaybookValues, hasBgp: boolean): Entry {
  const device = values.text('cilium_iface', 'auto');
  const mode = values.text('cilium_mode', 'native');
  const network = podNetwork(values);
  const hasHubble = values.flag('cilium_hubble', true);
  const replacesKubeProxy = values.flag('kube_proxy_replacement', true);
  const isRouted = mode === 'native' || (hasBgp && values.flag('cilium_exportPodCIDR', true));
  const version = values.text('cilium_tag')?.replace(/^v/, '');
  return {
    name: 'cilium',
    repository: 'https://helm.cilium.io',
    ...(version === undefined ? {} : { version }),
    namespace: 'kube-system',
    bootstrap: true,
    wait: true,
    timeout: '15m',
    values: {
      operator: { replicas: 1 },
      ...(device === 'auto' ? {} : { devices: device }),
      ipam: { operator: { clusterPoolIPv4PodCIDRList: network.split(',') } },
      ...(isRouted ? { ipv4NativeRoutingCIDR: network } : {}),
      // Every k3s node serves the API at this address, even before the pod network is up.
      k8sServiceHost: '127.0.0.1',
      k8sServicePort: 6444,
      routingMode: mode,
      autoDirectNodeRoutes: mode === 'native',
      kubeProxyReplacement: replacesKubeProxy,
      bpf: {
        masquerade: values.flag('enable_bpf_masquerade', true),
        ...(replacesKubeProxy
          ? {
              loadBalancer: {
                algorithm: values.text('bpf_lb_algorithm', 'maglev'),
                mode: values.text('bpf_lb_mode', 'hybrid'),
              },
            }
          : {}),
      },
      bgpControlPlane: { enabled: hasBgp },
      hubble: { enabled: hasHubble, relay: { enabled: hasHubble }, ui: { enabled: hasHubble } },
    },
  };
}

/** Cilium's BGP peering for pod routes, and its address pool for Services. */
function ciliumBgp(values: PlaybookValues): Entry {
  const named = values.vars.get('cilium_bgp_neighbors');
  const neighbours =
    Array.isArray(named) && named.length > 0
      ? (named as readonly Readonly<Record<string, unknown>>[])
      : [
          {
            peer_address: values.text('cilium_bgp_peer_address'),
            peer_asn: values.text('cilium_bgp_peer_asn', '64512'),
          },
        ];
  const policy = {
    apiVersion: 'cilium.io/v2alpha1',
    kind: 'CiliumBGPPeeringPolicy',
    metadata: { name: '01-bgp-peering-policy' },
    spec: {
      virtualRouters: [
        {
          localASN: Number(values.text('cilium_bgp_my_asn', '64513')),
          exportPodCIDR: values.flag('cilium_exportPodCIDR', true),
          neighbors: neighbours.map(({ peer_address, peer_asn }) => ({
            peerAddress: `${String(peer_address)}/32`,
            peerASN: Number(peer_asn),
            eBGPMultihopTTL: 10,
            connectRetryTimeSeconds: 120,
            holdTimeSeconds: 90,
            keepAliveTimeSeconds: 30,
            gracefulRestart: { enabled: true, restartTimeSeconds: 120 },
          })),
          // Without a selector no Service is announced: this one matches all.
          serviceSelector: {
            matchExpressions: [{ key: 'somekey', operator: 'NotIn', values: ['never-used-value'] }],
          },
        },
      ],
    },
  };
  const range = values.text('cilium_bgp_lb_cidr', '192.168.31.0/24');
  const [start, stop] = range.split('-').map((part) => part.trim());
  const pool = {
    apiVersion: 'cilium.io/v2alpha1',
    kind: 'CiliumLoadBalancerIPPool',
    metadata: { name: '01-lb-pool' },
    spec: { blocks: [stop === undefined ? { cidr: start } : { start, stop }] },
  };
  return { name: 'cilium-bgp', namespace: 'kube-system', objects: [policy, pool] };
}

function podNetwork(values: PlaybookValues, older = 'cluster_cidr'): string {
  return values.text(older) ?? values.text('cluster_cidr', '10.52.0.0/16');
}
