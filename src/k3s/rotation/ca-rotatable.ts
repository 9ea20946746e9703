import { argumentsOf, text } from '../../ansible/steps/arguments.ts';
import { ask, askControl } from '../../engine/fact.ts';
import { defineStep, type Plan, refuse, unchanged } from '../../engine/step.ts';
import { type CaRotation, caRotation } from '../facts/ca-rotation.ts';
import { k3sNode } from '../node/node.ts';
import { differingCas } from './authorities.ts';
import { type ServerAuthorities, serverAuthorities } from './facts/authorities.ts';
import { type CustomCas, noCustomCas, readCustomCas } from './facts/custom-cas.ts';
import { rootReached } from './rules/authorities.ts';

const args = argumentsOf([], {
  path: text('A local directory with the new CAs. Default: the server creates them.'),
});

interface Observed {
  readonly rotation: CaRotation;
  readonly server: ServerAuthorities;
  readonly own: CustomCas | undefined;
}

/**
 * k3s reports only in its log why it rejects CAs, so fleet checks them before the snapshot.
 * @see https://docs.k3s.io/cli/certificate#rotating-custom-ca-certificates
 */
export const k3sCaRotatableStep = defineStep<typeof args, Observed>({
  name: 'k3s_ca_rotatable',
  summary:
    'The certificate authorities of the cluster can be replaced: the CAs in `path` chain to the current roots, or this server can sign new ones with the keys of these roots. Changes nothing.',
  readsOnly: true,
  args,
  examples: ['- k3s_ca_rotatable:\n', '- k3s_ca_rotatable: {path: /home/me/ca}\n'],
  look({ path }, host) {
    const { k3sServerLocation } = k3sNode(host).settings;
    return {
      rotation: ask(caRotation(k3sServerLocation)),
      server: ask(serverAuthorities(k3sServerLocation)),
      own: askControl(path === undefined ? noCustomCas : readCustomCas([path])),
    };
  },
  plan({ rotation, server, own }, _args, host): Plan<Observed> {
    if (rotation === 'loaded') return unchanged('an interrupted rotation will continue with its CAs');
    return own === undefined ? checkServerCanSign(server, host.name) : checkCustomCas(server, own);
  },
});

function checkServerCanSign({ authorities, openssl }: ServerAuthorities, host: string): Plan<Observed> {
  // k3s creates a single self-signed certificate. fleet adds a root above it, and stores its key too.
  const keyless = [...authorities].filter(([, { bundle, keys }]) => bundle.length > 1 && keys < 2);
  if (keyless.length > 0) {
    return refuse(
      `the key of the root above ${keyless.map(([name]) => name).join(', ')} is not on ${host}: the CAs of the cluster were created elsewhere, and new ones can only be signed with that key`,
      'Issue new CAs from the same root or one of its intermediates, and specify their directory: fleet rotate ca --path FOLDER. See docs/certificates.md#custom-cas.',
      'CA_BROUGHT',
    );
  }
  if (openssl) return unchanged('the server can sign new CAs with its root keys');
  return refuse(
    `openssl is not installed on ${host}, which needs it to create the CAs`,
    'Install it there, or provide CAs that were created elsewhere: fleet rotate ca --path FOLDER.',
  );
}

function checkCustomCas(server: ServerAuthorities, own: CustomCas): Plan<Observed> {
  if (differingCas(own, server).length === 0)
    return refuse(
      `the cluster already has the CAs in ${own.folder}`,
      'There is nothing to do. If a node does not use them yet: fleet restart.',
      'CA_IN_USE',
    );
  for (const [name, { bundle }] of own.authorities) {
    const today = server.authorities.get(name)?.bundle ?? [];
    if (bundle.length > 1 && rootReached(bundle, today) !== undefined) continue;
    const roots = today.slice(-1).map(({ subject }) => subject.replaceAll('\n', ', '));
    return refuse(
      bundle.length === 1
        ? `${name}.crt in ${own.folder} is a single certificate, but k3s needs the whole chain up to the root`
        : `${name}.crt in ${own.folder} does not chain to the current root of the cluster (${roots.join('') || 'there is none'})`,
      'Issue the new CAs from that root, or cross-sign the new root with it, and add all certificates of the chain to the file. Otherwise no node, pod or kubeconfig could connect any more: see docs/certificates.md#custom-cas.',
      'CA_NOT_TRUSTED',
    );
  }
  return unchanged(`the CAs in ${own.folder} chain to the current roots of the cluster`);
}
