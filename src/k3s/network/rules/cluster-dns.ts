import { firstOf, formatAddress, parseNetwork } from '../../../core/ip.ts';
import { effectiveSetting, type SettingSources } from '../../rules/effective-setting.ts';

/** The default of `service-cidr`. */
export const serviceNetwork = '10.43.0.0/16';

/** The default `cluster-dns` of k3s: the tenth address of each service network. */
export function clusterDnsOf(sources: SettingSources): string {
  return (effectiveSetting('service-cidr', sources) ?? serviceNetwork)
    .split(',')
    .flatMap((text) => {
      const network = parseNetwork(text.trim());
      return network === undefined ? [] : [formatAddress(network.version, firstOf(network) + 10n)];
    })
    .join(',');
}
