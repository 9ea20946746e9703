import { argumentsOf, text } from '../../ansible/steps/arguments.ts';
import { ask, askControl } from '../../engine/fact.ts';
import { type Plan, refuse, refuseWith, unchanged } from '../../engine/step.ts';
import { type InstalledBinary, installedBinary } from '../facts/binary.ts';
import { askIdentities } from '../node/record-writes.ts';
import { k3sStep } from '../node-view/k3s-step.ts';
import { k3sNode } from '../node-view/node.ts';
import type { ObservedIdentities } from '../planner/cluster-identity.ts';
import { firstWithFeature, hasFeature } from '../rules/k3s-features.ts';
import { differingCas } from './authorities.ts';
import { caAlreadyInUse, caNotTrusted, caWithoutChain, rootKeyNotOnServer } from './error-codes.ts';
import { type ServerAuthorities, serverAuthorities } from './facts/authorities.ts';
import { type CustomCas, noCustomCas, readCustomCas } from './facts/custom-cas.ts';
import { phaseOn } from './rotation-record.ts';
import { rootReached } from './rules/authorities.ts';

const args = argumentsOf([], {
  path: text('A local directory with the new CAs. Default: the server creates them.'),
});

interface Observed {
  readonly identities: ObservedIdentities;
  readonly installed: InstalledBinary;
  readonly server: ServerAuthorities;
  readonly own: CustomCas | undefined;
}

/**
 * k3s reports only in its log why it rejects CAs, so fleet checks them before the snapshot.
 * @see https://docs.k3s.io/cli/certificate#rotating-custom-ca-certificates
 */
export const k3sCaRotatableStep = k3sStep<typeof args, Observed>({
  name: 'k3s_ca_rotatable',
  summary:
    'The certificate authorities of the cluster can be replaced: the CAs in `path` chain to the current roots, or this server can sign new ones with the keys of these roots. Changes nothing.',
  readsOnly: true,
  args,
  examples: ['- k3s_ca_rotatable:\n', '- k3s_ca_rotatable: {path: /home/me/ca}\n'],
  look({ path }, host) {
    const { k3sServerLocation } = k3sNode(host).settings;
    return {
      identities: askIdentities(k3sNode(host)),
      installed: ask(installedBinary),
      server: ask(serverAuthorities(k3sServerLocation)),
      own: askControl(path === undefined ? noCustomCas : readCustomCas([path])),
    };
  },
  plan({ identities, installed: { version }, server, own }, _args, host): Plan<Observed> {
    if (phaseOn(identities, 'ca', host.name) === 'loaded')
      return unchanged('an interrupted rotation will continue with its CAs');
    if (version !== undefined && !hasFeature(version, 'rotateCaKeepsCredentials')) {
      return refuse(
        `${version.text} drops the passwords and the encryption keys from the datastore when it rotates CAs`,
        `Upgrade to ${firstWithFeature(version, 'rotateCaKeepsCredentials')} or later first.`,
      );
    }
    const [issuer] = server.authorities.get('server-ca')?.bundle ?? [];
    // k3s renews it at a start, and may then take the old one from the Secret k3s-serving again. Source: `Merge` in dynamiclistener.
    if (issuer !== undefined && server.serving?.checkIssued(issuer) === false) {
      return refuse(
        `the certificate on the API port of ${host.name} is still from an earlier CA, which nodes may not trust after another rotation`,
        'Run fleet rotate certs, and then this command again. k3s may need more than one try to replace that certificate.',
      );
    }
    return own === undefined ? checkServerCanSign(server, host.name) : checkCustomCas(server, own);
  },
});

function checkServerCanSign({ authorities, openssl }: ServerAuthorities, host: string): Plan<Observed> {
  // k3s creates a single self-signed certificate. fleet adds a root above it, and stores its key too.
  const keyless = [...authorities].filter(([, { bundle, keys }]) => bundle.length > 1 && keys < 2);
  if (keyless.length > 0) {
    return refuseWith(rootKeyNotOnServer({ names: keyless.map(([name]) => name), host }));
  }
  if (openssl) return unchanged('the server can sign new CAs with its root keys');
  return refuse(
    `openssl is not installed on ${host}, which needs it to create the CAs`,
    'Install it there, or provide CAs that were created elsewhere: fleet rotate ca --path FOLDER.',
  );
}

function checkCustomCas(server: ServerAuthorities, own: CustomCas): Plan<Observed> {
  const { folder } = own;
  if (differingCas(own, server).length === 0) return refuseWith(caAlreadyInUse({ folder }));
  for (const [name, { bundle }] of own.authorities) {
    const today = server.authorities.get(name)?.bundle ?? [];
    if (bundle.length > 1 && rootReached(bundle, today) !== undefined) continue;
    return refuseWith(
      bundle.length === 1
        ? caWithoutChain({ name, folder })
        : caNotTrusted({ name, folder, rootSubject: today.at(-1)?.subject }),
    );
  }
  return unchanged(`the CAs in ${folder} chain to the current roots of the cluster`);
}
