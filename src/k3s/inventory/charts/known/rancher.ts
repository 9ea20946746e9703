import { asDict } from '../../../../core/dict.ts';
import { Secret } from '../../../../core/secrets/secret.ts';
import type { ChartCluster } from '../chart.ts';
import type { KnownChart } from '../chart-entry.ts';
import type { Values } from '../merged-values.ts';
import { emailOf } from './email.ts';
import { settingText, withDefaults, withLongTimeout, withSettings } from './values.ts';

/** Maps `tls` in the inventory to the chart's `ingress.tls.source`. */
const sources = { rancher: 'rancher', letsencrypt: 'letsEncrypt', secret: 'secret' } as const;

/** Rancher needs cert-manager before it, unless its certificate is in a Secret. */
export const rancher: KnownChart = {
  repository: 'https://releases.rancher.com/server-charts/latest',
  version: '2.15.0',
  namespace: 'cattle-system',
  keys: ['hostname', 'bootstrap_password', 'tls', 'email'],
  charts(entry, chart) {
    if (chart.state === 'absent') return [chart];
    const hostname = entry.text('hostname');
    if (hostname === undefined || !/^(?:[a-z0-9](?:[-a-z0-9]*[a-z0-9])?\.)+[a-z][-a-z0-9]*$/.test(hostname))
      throw entry.error(
        hostname === undefined ? 'has no hostname' : `has ${settingText(entry, 'hostname')}`,
        'Write the DNS name at which browsers reach Rancher: hostname: rancher.your-domain',
      );
    const tls = entry.text('tls') ?? 'rancher';
    if (!(tls in sources))
      throw entry.error(`has ${settingText(entry, 'tls')}`, 'Write rancher, letsencrypt or secret.');
    const password = entry.text('bootstrap_password');
    const settings = {
      hostname,
      ingress: { tls: { source: sources[tls as keyof typeof sources] } },
      ...(tls === 'letsencrypt'
        ? { letsEncrypt: { email: emailOf(entry), ingress: { class: 'traefik' } } }
        : {}),
      ...(password === undefined ? {} : { bootstrapPassword: new Secret(password) }),
    };
    // With a negative value, Rancher runs one replica per node, up to three.
    const configured = withDefaults(withSettings(chart, settings), { replicas: -3 });
    return [{ ...withLongTimeout(entry, configured), derivedDefaults }];
  },
};

function derivedDefaults(values: Values, { isAirgapped }: ChartCluster): Values {
  const makesCertificate =
    values.tls !== 'external' && asDict(asDict(values.ingress).tls).source === 'rancher';
  return {
    // By default its agents trust only the CA that Rancher generated or was given, and a public certificate comes from neither.
    ...(makesCertificate || values.privateCA ? {} : { agentTLSMode: 'system-store' }),
    // Otherwise Rancher clones its system charts from the internet.
    ...(isAirgapped ? { useBundledSystemChart: true } : {}),
  };
}
