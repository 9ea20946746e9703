import { asDict, type Dict } from '../../core/dict.ts';
import type { K3sNodeView } from '../node-view/node-view.ts';
import { k3sSetting } from '../node-view/written-settings.ts';
import { configOf } from '../rules/config-text.ts';

/**
 * Whether registries.yaml has a mirror, credentials or TLS settings for a registry.
 * @param registries the parsed file
 * @see https://docs.k3s.io/installation/private-registry
 */
export function isConfigured(registries: Dict, registry: string): boolean {
  const { mirrors, configs } = registries;
  const mirror = asDict(mirrors)[registry] ?? asDict(mirrors)['*'];
  const endpoints = asDict(mirror).endpoint;
  return (Array.isArray(endpoints) && endpoints.length > 0) || Object.hasOwn(asDict(configs), registry);
}

/** Whether a node can pull the images of k3s. Agents get `system-default-registry` from their server. */
export function hasK3sRegistry(node: K3sNodeView): boolean {
  const [server = node.host] = node.servers;
  return (
    k3sSetting(node.peer(server), 'system-default-registry') !== undefined ||
    isConfigured(configOf(node.settings.registriesConfigYaml), 'docker.io')
  );
}
