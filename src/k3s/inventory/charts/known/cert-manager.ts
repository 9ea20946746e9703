import type { ChartEntry, KnownChart } from '../chart-entry.ts';
import { type KubernetesObject, withObjects } from './companion.ts';
import { emailOf } from './email.ts';
import { settingText, withDefaults } from './values.ts';

const namespace = 'cert-manager';

const acmeServers = {
  letsencrypt: 'https://acme-v02.api.letsencrypt.org/directory',
  'letsencrypt-staging': 'https://acme-staging-v02.api.letsencrypt.org/directory',
} as const;

const issuers = [...Object.keys(acmeServers), 'ca', 'self-signed'];

/** Certificates for ingresses. The ClusterIssuer is named after the value of `issuer`. */
export const certManager: KnownChart = {
  repository: 'https://charts.jetstack.io',
  version: 'v1.21.1',
  namespace,
  keys: ['issuer', 'email', 'solvers', 'ca_secret'],
  charts(entry, chart) {
    // The companion chart is dropped from the list, and so uninstalled too.
    if (chart.state === 'absent') return [chart];
    const issuer = entry.text('issuer') ?? (entry.has('email') ? 'letsencrypt' : undefined);
    if (issuer !== undefined && !issuers.includes(issuer))
      throw entry.error(
        `has ${settingText(entry, 'issuer')}`,
        `Write ${issuers.join(', ')}, or define a custom issuer as a chart with objects.`,
      );
    const defaults = {
      crds: { enabled: true },
      // For ingresses that are only annotated with kubernetes.io/tls-acme: "true".
      ...(issuer === undefined
        ? {}
        : { ingressShim: { defaultIssuerName: issuer, defaultIssuerKind: 'ClusterIssuer' } }),
    };
    return withObjects(
      withDefaults(chart, defaults),
      'issuer',
      issuer === undefined ? [] : objectsOf(entry, issuer),
    );
  },
};

function objectsOf(entry: ChartEntry, issuer: string): readonly KubernetesObject[] {
  if (issuer === 'self-signed') return [clusterIssuer(issuer, { selfSigned: {} })];
  if (issuer === 'ca') return caIssuerObjects(entry.text('ca_secret'));
  const server = acmeServers[issuer as keyof typeof acmeServers];
  const solvers = entry.entry.solvers ?? [{ http01: { ingress: {} } }];
  const acme = { server, email: emailOf(entry), privateKeySecretRef: { name: issuer }, solvers };
  return [clusterIssuer(issuer, { acme })];
}

/** A CA issuer whose key is in a Secret. Without a Secret name, cert-manager creates a CA that is valid for ten years. */
function caIssuerObjects(secretName: string | undefined): readonly KubernetesObject[] {
  if (secretName !== undefined) return [clusterIssuer('ca', { ca: { secretName } })];
  const caName = 'cluster-ca';
  return [
    clusterIssuer('self-signed', { selfSigned: {} }),
    {
      apiVersion: 'cert-manager.io/v1',
      kind: 'Certificate',
      metadata: { name: caName, namespace },
      spec: {
        isCA: true,
        commonName: caName,
        secretName: caName,
        duration: '87600h',
        // Keep the key on renewal, so that clients continue to trust the CA.
        privateKey: { algorithm: 'ECDSA', size: 256, rotationPolicy: 'Never' },
        issuerRef: { name: 'self-signed', kind: 'ClusterIssuer' },
      },
    },
    clusterIssuer('ca', { ca: { secretName: caName } }),
  ];
}

function clusterIssuer(name: string, spec: Readonly<Record<string, unknown>>): KubernetesObject {
  return { apiVersion: 'cert-manager.io/v1', kind: 'ClusterIssuer', metadata: { name }, spec };
}
