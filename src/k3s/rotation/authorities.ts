import { candidatesFor } from '../../ansible/facts/control-file.ts';
import type { Action } from '../../engine/action.ts';
import { ask, askControl } from '../../engine/fact.ts';
import { change, unchanged, unchangedBut } from '../../engine/step.ts';
import { isBlank } from '../facts/server-data.ts';
import { observedServers } from '../node/membership.ts';
import { makeFolder, rootFile } from '../node/root-files.ts';
import { nodeStep } from '../node-view/node-step.ts';
import { askServersData } from '../node-view/queries.ts';
import { membershipOf } from '../rules/membership.ts';
import { caDiffers } from './error-codes.ts';
import { type ServerAuthorities, serverAuthorities } from './facts/authorities.ts';
import { type CustomCas, noCustomCas, readCustomCas } from './facts/custom-cas.ts';

/**
 * On the first start of the first server, k3s uses the CAs in `server/tls` instead of generating them. The other servers get them from
 * the datastore.
 * @see https://docs.k3s.io/cli/certificate#using-custom-ca-certificates
 */
export const k3sAuthoritiesStep = nodeStep({
  name: 'k3s_authorities',
  nodeEffect: 'live',
  summary:
    'A new cluster starts with the certificate authorities of ca_dir. An existing cluster keeps its CAs; the step warns if they differ.',
  does: 'install the CAs from ca_dir',
  alters: ['there'],
  look(node, host) {
    const { settings, role, servers } = node;
    const { caDir, k3sServerLocation } = settings;
    const applies = caDir !== undefined && role === 'server';
    return {
      servers: askServersData(node, applies ? servers : []),
      there: applies ? ask(serverAuthorities(k3sServerLocation)) : askControl(noCustomCas),
      own: applies
        ? askControl(readCustomCas(candidatesFor(caDir, host.searchPath, 'files')))
        : askControl(noCustomCas),
    };
  },
  plan({ servers, there, own }, node, host) {
    if (own === undefined || there === undefined) return unchanged('ca_dir is not set, or this is an agent');
    const differ = differingCas(own, there);
    const holder = [...servers].find(([, data]) => data !== undefined && !isBlank(data))?.[0];
    if (holder !== undefined) {
      if (holder !== host.name || differ.length === 0) return unchanged('the cluster already has its CAs');
      return unchangedBut(
        'the cluster already has its CAs',
        caDiffers({ names: differ, folder: own.folder }),
      );
    }
    const { kind } = membershipOf(
      host.name,
      observedServers(servers),
      node.externalDatastore,
      node.settings.forceBootstrap,
    );
    if (kind !== 'init' && kind !== 'single' && kind !== 'external')
      return unchanged('this server gets the CAs from the first server');
    if (differ.length === 0) return unchanged('the CAs are in place');
    const folder = `${node.settings.k3sServerLocation}/server/tls`;
    const service = own.serviceKey;
    return change(
      'the new cluster will use the CAs in ca_dir',
      [
        // Same modes as k3s: the data directory is world-readable, its subdirectories are for root only.
        makeFolder(node.settings.k3sServerLocation),
        ...writeCustomCas(own, folder),
        ...(service === undefined ? [] : [rootFile(`${folder}/service.key`, service)]),
      ],
      { after: { there: asServerCas(own, there) } },
    );
  },
});

function asServerCas(own: CustomCas, { openssl }: ServerAuthorities): ServerAuthorities {
  return {
    openssl,
    authorities: new Map(
      [...own.authorities].map(([name, { text, bundle }]) => [name, { text, bundle, keys: 1 }]),
    ),
  };
}

/** Writes CAs to a directory in the layout of `server/tls`. */
export function writeCustomCas(
  own: Pick<CustomCas, 'authorities'>,
  folder: string,
): readonly [Action, ...Action[]] {
  return [
    makeFolder(`${folder}/etcd`, true),
    ...[...own.authorities].flatMap(([name, { text, key }]) => [
      rootFile(`${folder}/${name}.crt`, text),
      rootFile(`${folder}/${name}.key`, key),
    ]),
  ];
}

export function differingCas(custom: CustomCas, { authorities }: ServerAuthorities): readonly string[] {
  return [...custom.authorities].flatMap(([name, { bundle }]) =>
    authorities.get(name)?.bundle[0]?.fingerprint256 === bundle[0]?.fingerprint256 ? [] : [name],
  );
}
