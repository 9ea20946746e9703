import { X509Certificate } from 'node:crypto';
import { orElse } from '../../../core/or-else.ts';
import { Secret } from '../../../core/secrets/secret.ts';
import { daysUntil } from '../../facts/certificates.ts';
import { authorityOf, credentialsIn, withUserFields } from './kubeconfig.ts';
import { wholeKubeconfig } from './whole-kubeconfig.ts';

/** The name of the cluster, context and user in the kubeconfig that k3s writes. `write-kubeconfig-name` can change it. */
export function k3sEntryName(ofServer: Secret): string {
  const [only, ...more] = wholeKubeconfig(ofServer.reveal()).clusters.keys();
  return only !== undefined && more.length === 0 ? only : 'default';
}

/** When the certificate of a user expires; `undefined` unless it is that of k3s' administrator. */
export function adminExpiry(kubeconfig: Secret, name: string): Date | undefined {
  const data = wholeKubeconfig(kubeconfig.reveal()).users.get(name)?.['client-certificate-data'];
  const certificate = orElse(() => new X509Certificate(Buffer.from(String(data), 'base64')), undefined);
  return certificate?.subject?.split('\n').includes('CN=system:admin')
    ? new Date(certificate.validTo)
    : undefined;
}

/** Servers that were installed or restarted within this time count as equal, so that the choice is stable. */
const toleranceDays = 30;

/** Each server has its own admin certificate. Chooses the first server, unless another one of its cluster has a much newer one. */
export function freshestKubeconfig(ofServers: Iterable<Secret | undefined>): Secret | undefined {
  const all = [...ofServers].filter((text) => text !== undefined);
  const [first] = all;
  if (first === undefined) return undefined;
  const dated = all.flatMap((text) => {
    const at = isSameCluster(text, k3sEntryName(text), first)
      ? adminExpiry(text, k3sEntryName(text))
      : undefined;
    return at === undefined ? [] : { text, at };
  });
  const fresh = dated.find(({ at }) =>
    dated.every((other) => daysUntil(other.at, at.getTime()) < toleranceDays),
  );
  return fresh?.text ?? first;
}

export function isSameCluster(kubeconfig: Secret, name: string, ofServer: Secret): boolean {
  const authority = authorityOf(kubeconfig.reveal(), name);
  return authority !== undefined && authority === authorityOf(ofServer.reveal(), k3sEntryName(ofServer));
}

/** Replaces the certificate and key of an entry with the server's; `undefined` unless it has an older admin certificate of that cluster. */
export function withRenewedAdmin(kubeconfig: Secret, name: string, ofServer: Secret): Secret | undefined {
  const [old, renewed] = [adminExpiry(kubeconfig, name), adminExpiry(ofServer, k3sEntryName(ofServer))];
  if (old === undefined || renewed === undefined || renewed <= old) return undefined;
  if (!isSameCluster(kubeconfig, name, ofServer)) return undefined;
  const user = credentialsIn(wholeKubeconfig(ofServer.reveal()).users.get(k3sEntryName(ofServer)));
  return user && new Secret(withUserFields(kubeconfig.reveal(), name, user));
}
