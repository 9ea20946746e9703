import { isIP } from 'node:net';
import { asDict } from '../../core/dict.ts';
import { addressOf, balancedEndpoint } from '../inventory/server-addresses.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import { k3sSetting } from '../node-view/written-settings.ts';
import { isMirrored } from '../registries/rules/registry-endpoints.ts';
import { configOf } from '../rules/config-text.ts';
import type { Role } from '../rules/paths.ts';
import { datastoreEndpoint } from './rules/datastore-endpoint.ts';

/** A name that k3s on a node must resolve. */
export interface NeededName {
  readonly name: string;
  readonly what: string;
  /** The name of a server or of the API endpoint. */
  readonly isServer?: true;
  /** Whether k3s cannot start or join without it. */
  readonly isVital: boolean;
  /** The nodes that must resolve the name. */
  readonly from: Role | 'nodes';
}

/** @param server a server of its cluster, because agents do not have all settings */
export function neededNames(node: K3sNodeView, server: K3sNodeView): readonly NeededName[] {
  const { settings, cluster } = node;
  const endpoint = balancedEndpoint(settings, cluster);
  // An agent learns the IP addresses of the servers once it has joined.
  const mayJoinAt = (name: string): boolean =>
    node.role === 'server' ? cluster.servers.length > 1 : (endpoint ?? name) === name;
  const all: readonly NeededName[] = [
    ...[settings.apiEndpoint ?? '', ...cluster.servers.map((one) => addressOf(one))].map(
      (name): NeededName => ({
        name,
        what: 'a server',
        isServer: true,
        isVital: mayJoinAt(name),
        from: 'nodes',
      }),
    ),
    ...(datastoreEndpoint(k3sSetting(server, 'datastore-endpoint') ?? '')?.targets ?? []).map(
      ({ address }): NeededName => ({ name: address, what: 'the database', isVital: true, from: 'server' }),
    ),
    {
      name: hostIn(k3sSetting(server, 'etcd-s3-endpoint')),
      what: 'the object store of snapshots',
      isVital: false,
      from: 'server',
    },
    ...registryHosts(node).map(
      (name): NeededName => ({ name, what: 'a registry', isVital: false, from: 'nodes' }),
    ),
  ];
  return all.filter(
    ({ name }, index) =>
      /^[\w.-]+$/.test(name) &&
      isIP(name) === 0 &&
      name !== 'localhost' &&
      all.findIndex((other) => other.name === name) === index,
  );
}

function registryHosts(node: K3sNodeView): readonly string[] {
  const registries = configOf(node.settings.registriesConfigYaml);
  const endpoints = Object.values(asDict(registries.mirrors)).flatMap((mirror) =>
    [asDict(mirror).endpoint].flat(),
  );
  const named = [
    k3sSetting(node, 'system-default-registry') ?? '',
    ...Object.keys(asDict(registries.configs)),
  ];
  return [...named.filter((name) => !isMirrored(registries, name)), ...endpoints].map(hostIn);
}

/** The host of `https://registry.lan:5000/v2` or `registry.lan:5000`; empty for anything else. */
function hostIn(address: unknown): string {
  return /^(?:https?:\/\/)?([\w.-]+)(?::\d+)?(?:\/.*)?$/i.exec(String(address ?? ''))?.[1] ?? '';
}
