import { Secret } from '../../../../core/secret.ts';
import type { ChartCluster } from '../chart.ts';
import type { KnownChart } from '../chart-entry.ts';
import type { Values } from '../merged-values.ts';
import { emailOf } from './email.ts';
import { dictAt, said, withDefaults, withPatience, withSettings } from './values.ts';

/** `tls` in the inventory, and what the chart calls it. */
const sources = { rancher: 'rancher', letsencrypt: 'letsEncrypt', secret: 'secret' } as const;

/** Rancher needs cert-manager before it, unless its certificate is in a Secret. */
export const rancher: KnownChart = {
  repository: 'https://releases.rancher.com/server-charts/latest',
  version: '2.15.0',
  namespace: 'cattle-system',
  keys: ['hostname', 'bootstrap_password', 'tls', 'email'],
  charts(entry, own) {
    if (own.state === 'absent') return [own];
    const hostname = entry.text('hostname');
    if (hostname === undefined || !/^(?:[a-z0-9](?:[-a-z0-9]*[a-z0-9])?\.)+[a-z][-a-z0-9]*$/.test(hostname))
      throw entry.fault(
        hostname === undefined ? 'has no hostname' : `has ${said(entry, 'hostname')}`,
        'Write the name at which browsers reach Rancher, as it is in your DNS: hostname: rancher.your-domain',
      );
    const tls = entry.text('tls') ?? 'rancher';
    if (!(tls in sources))
      throw entry.fault(`has ${said(entry, 'tls')}`, 'Write rancher, letsencrypt or secret.');
    const password = entry.text('bootstrap_password');
    const settings = {
      hostname,
      ingress: { tls: { source: sources[tls as keyof typeof sources] } },
      ...(tls === 'letsencrypt'
        ? { letsEncrypt: { email: emailOf(entry), ingress: { class: 'traefik' } } }
        : {}),
      ...(password === undefined ? {} : { bootstrapPassword: new Secret(password) }),
    };
    // Below zero, Rancher has as many replicas as there are nodes, up to three.
    const chart = withDefaults(withSettings(own, settings), { replicas: -3 });
    return [{ ...withPatience(entry, chart), derivedDefaults }];
  },
};

function derivedDefaults(values: Values, { isAirgapped }: ChartCluster): Values {
  const makesCertificate =
    values.tls !== 'external' && dictAt(dictAt(values, 'ingress'), 'tls').source === 'rancher';
  return {
    // By default its agents trust only the CA that Rancher has made or was given, and a public certificate has neither.
    ...(makesCertificate || values.privateCA ? {} : { agentTLSMode: 'system-store' }),
    // Otherwise it clones them from the internet.
    ...(isAirgapped ? { useBundledSystemChart: true } : {}),
  };
}
