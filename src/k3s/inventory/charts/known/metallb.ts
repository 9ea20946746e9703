import { parseNetwork } from '../../../../core/ip.ts';
import type { PathKey } from '../../../../core/object-path.ts';
import { Secret } from '../../../../core/secrets/secret.ts';
import type { ChartEntry, KnownChart } from '../chart-entry.ts';
import { readAll, readEach } from '../invalid-charts.ts';
import { addressRange, rangeText } from './address-range.ts';
import { type KubernetesObject, withObjects } from './companion.ts';
import { settingText, withDefaults } from './values.ts';

/** Addresses for Services of type LoadBalancer. If it is in `charts`, fleet disables ServiceLB. */
export const metallb: KnownChart = {
  repository: 'https://metallb.github.io/metallb',
  version: '0.16.1',
  namespace: 'metallb-system',
  keys: ['addresses', 'mode', 'asn', 'peers'],
  charts(entry, chart) {
    // The companion chart is dropped from the list, and so uninstalled too.
    if (chart.state === 'absent') return [chart];
    const mode = entry.text('mode') ?? 'layer2';
    if (mode !== 'layer2' && mode !== 'bgp')
      throw entry.error(`has ${settingText(entry, 'mode')}`, 'Write layer2 or bgp.');
    const { routing, pool } = readAll({
      routing: () => (mode === 'bgp' ? bgpObjects(entry) : [metallbObject('L2Advertisement', 'default')]),
      pool: () => metallbObject('IPAddressPool', 'default', { addresses: addressesOf(entry) }),
    });
    const tolerations = traefikTolerations(entry);
    const defaults =
      mode === 'bgp'
        ? { speaker: { tolerations }, 'frr-k8s': { frrk8s: { tolerations } } }
        : // Layer 2 needs no FRR, which is a second DaemonSet.
          { frrk8s: { enabled: false }, speaker: { tolerations, frr: { enabled: false } } };
    return withObjects(withDefaults(chart, defaults), 'addresses', [pool, ...routing]);
  },
};

/**
 * With `externalTrafficPolicy: Local` only a speaker on a node with a Traefik pod announces Traefik's address. The chart itself
 * tolerates the taint of the control plane.
 * @see manifests/traefik.yaml of k3s
 */
function traefikTolerations(entry: ChartEntry): readonly unknown[] {
  const added = entry.sibling('traefik')?.dict('values').tolerations;
  return [{ key: 'CriticalAddonsOnly', operator: 'Exists' }, ...(Array.isArray(added) ? added : [])];
}

function addressesOf(entry: ChartEntry): readonly string[] {
  const entries = entry
    .texts('addresses')
    .flatMap((item, index) => item.split(',').map((text) => ({ text, index })));
  if (entries.length === 0)
    throw entry.error(
      'has no addresses',
      'Give it free addresses in the network of the nodes: addresses: 192.168.1.80-192.168.1.99',
    );
  return readEach(entries, ({ text, index }) => {
    const range = addressRange(text);
    if (range !== undefined) return /\/\d+$/.test(text) ? text.trim() : rangeText(range);
    throw entry.error(
      `has ${entry.entry.addresses instanceof Secret ? settingText(entry, 'addresses') : `addresses: ${text.trim()}`}`,
      'Write a range (192.168.1.80-192.168.1.99), a network (192.168.1.64/27) or an address.',
      ['addresses', index],
    );
  });
}

function bgpObjects(entry: ChartEntry): readonly KubernetesObject[] {
  const asn = asNumber(entry, 'asn', entry.text('asn'), ['asn']);
  const peers = entry.entry.peers;
  if (!Array.isArray(peers) || peers.length === 0) throw entry.error('has mode: bgp without peers', peersFix);
  return [
    ...readEach(peers, (peer: unknown, index) => {
      const { address, asn: peerAsn, ...others } = { ...(peer as Readonly<Record<string, unknown>>) };
      if (
        typeof address !== 'string' ||
        parseNetwork(address)?.sized !== false ||
        Object.keys(others).length > 0
      )
        throw entry.error('has a peer without an address, or with unknown settings', peersFix, [
          'peers',
          index,
        ]);
      return metallbObject('BGPPeer', index === 0 ? 'default' : `peer-${index + 1}`, {
        myASN: asn,
        peerASN: asNumber(entry, 'asn of a peer', peerAsn, ['peers', index]),
        peerAddress: address,
      });
    }),
    metallbObject('BGPAdvertisement', 'default'),
  ];
}

const peersFix = 'Name the routers, for example peers: [{address: 192.168.1.1, asn: 64512}].';

/** Reads an autonomous system number (ASN). */
function asNumber(entry: ChartEntry, setting: string, value: unknown, keys: readonly PathKey[]): number {
  const number = Number(value ?? Number.NaN);
  if (Number.isInteger(number) && number > 0 && number < 2 ** 32) return number;
  throw entry.error(
    `has mode: bgp, but ${setting} is ${value === undefined ? 'missing' : String(value)}`,
    `Write the number of the autonomous system, for example asn: 64513. ${peersFix}`,
    keys,
  );
}

function metallbObject(
  kind: 'IPAddressPool' | 'L2Advertisement' | 'BGPPeer' | 'BGPAdvertisement',
  name: string,
  spec: Readonly<Record<string, unknown>> = {},
): KubernetesObject {
  const version = kind === 'BGPPeer' ? 'v1beta2' : 'v1beta1';
  return { apiVersion: `metallb.io/${version}`, kind, metadata: { name }, spec };
}
