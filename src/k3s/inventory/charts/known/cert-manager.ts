import type { ChartEntry, KnownChart } from '../chart-entry.ts';
import { type KubernetesObject, withObjects } from './companion.ts';
import { emailOf } from './email.ts';
import { said, withDefaults } from './values.ts';

const namespace = 'cert-manager';

const acmeServers = {
  letsencrypt: 'https://acme-v02.api.letsencrypt.org/directory',
  'letsencrypt-staging': 'https://acme-staging-v02.api.letsencrypt.org/directory',
} as const;

const issuers = [...Object.keys(acmeServers), 'ca', 'self-signed'];

/** Certificates for ingresses, from an issuer with the name that `issuer` has. */
export const certManager: KnownChart = {
  repository: 'https://charts.jetstack.io',
  version: 'v1.21.1',
  namespace,
  keys: ['issuer', 'email', 'solvers', 'ca_secret'],
  charts(entry, own) {
    // Its second chart has left the list, too.
    if (own.state === 'absent') return [own];
    const issuer = entry.text('issuer') ?? (entry.has('email') ? 'letsencrypt' : undefined);
    if (issuer !== undefined && !issuers.includes(issuer))
      throw entry.fault(
        `has ${said(entry, 'issuer')}`,
        `Write ${issuers.join(', ')}, or describe your own as a chart with objects.`,
      );
    const defaults = {
      crds: { enabled: true },
      // For ingresses that only say kubernetes.io/tls-acme: "true".
      ...(issuer === undefined
        ? {}
        : { ingressShim: { defaultIssuerName: issuer, defaultIssuerKind: 'ClusterIssuer' } }),
    };
    return withObjects(
      withDefaults(own, defaults),
      'issuer',
      issuer === undefined ? [] : objectsOf(entry, issuer),
    );
  },
};

function objectsOf(entry: ChartEntry, issuer: string): readonly KubernetesObject[] {
  if (issuer === 'self-signed') return [clusterIssuer(issuer, { selfSigned: {} })];
  if (issuer === 'ca') return ownAuthority(entry.text('ca_secret'));
  const server = acmeServers[issuer as keyof typeof acmeServers];
  const solvers = entry.entry.solvers ?? [{ http01: { ingress: {} } }];
  const acme = { server, email: emailOf(entry), privateKeySecretRef: { name: issuer }, solvers };
  return [clusterIssuer(issuer, { acme })];
}

/** Certificates of an authority whose key is in a Secret. Without one, cert-manager makes an authority that lives ten years. */
function ownAuthority(secretName: string | undefined): readonly KubernetesObject[] {
  if (secretName !== undefined) return [clusterIssuer('ca', { ca: { secretName } })];
  const made = 'cluster-ca';
  return [
    clusterIssuer('self-signed', { selfSigned: {} }),
    {
      apiVersion: 'cert-manager.io/v1',
      kind: 'Certificate',
      metadata: { name: made, namespace },
      spec: {
        isCA: true,
        commonName: made,
        secretName: made,
        duration: '87600h',
        // Whoever trusts the authority goes on trusting it when its certificate is renewed.
        privateKey: { algorithm: 'ECDSA', size: 256, rotationPolicy: 'Never' },
        issuerRef: { name: 'self-signed', kind: 'ClusterIssuer' },
      },
    },
    clusterIssuer('ca', { ca: { secretName: made } }),
  ];
}

function clusterIssuer(name: string, spec: Readonly<Record<string, unknown>>): KubernetesObject {
  return { apiVersion: 'cert-manager.io/v1', kind: 'ClusterIssuer', metadata: { name }, spec };
}
