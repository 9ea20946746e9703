import { isMap, parseDocument, stringify } from 'yaml';
import { clusterFiles } from './cluster-folder.ts';
import type { Machine } from './containers.ts';
import type { Release } from './release.ts';

const firstLine = '# Machines in containers, made by fleet try.';

/** Whether `fleet try` wrote an inventory: any other file at that path must not be changed or deleted. */
export function isTryInventory(text: string): boolean {
  return text.startsWith(firstLine);
}

/** An inventory for machines, in k3s-ansible's format. Its paths are relative to the inventory, so the directory can be moved. */
export function inventoryOf(cluster: string, machines: readonly Machine[], release?: Release): string {
  const hostsOf = (role: Machine['role']) => ({
    hosts: Object.fromEntries(
      machines.filter((machine) => machine.role === role).map((machine) => [machine.name, hostVars(machine)]),
    ),
  });
  const vars = {
    ansible_host: '127.0.0.1',
    ansible_user: 'root',
    ansible_ssh_private_key_file: `{{ inventory_dir }}/${clusterFiles.key}`,
    ansible_ssh_common_args: `-o 'UserKnownHostsFile="{{ inventory_dir }}/${clusterFiles.knownHosts}"' -o StrictHostKeyChecking=yes`,
    ...(release === undefined ? {} : versionVars(release)),
    cluster_context: cluster,
    // Swap belongs to the host of the containers.
    swap: 'keep',
  };
  const children = { server: hostsOf('server'), agent: hostsOf('agent') };
  return `${firstLine} Docker publishes their ports on 127.0.0.1; among themselves they use node_ip.
---
${stringify({ k3s_cluster: { children, vars } }, { lineWidth: 0 })}`;
}

const versionVars = ({ version, folder }: Release) => ({ k3s_version: version, airgap_dir: folder });

function hostVars({ address, sshPort, apiPort }: Machine): Readonly<Record<string, unknown>> {
  return {
    ansible_port: sshPort,
    node_ip: address,
    ...(apiPort === undefined ? {} : { kubeconfig_server: `https://127.0.0.1:${apiPort}` }),
  };
}

/** The machines in an inventory of `fleet try`; hosts that the user added in another form are ignored. */
export function machinesIn(text: string): readonly Machine[] {
  const document = parseDocument(text);
  return (['server', 'agent'] as const).flatMap((role) => {
    const hosts = document.getIn(['k3s_cluster', 'children', role, 'hosts']);
    const written: Readonly<Record<string, Partial<Record<string, unknown>> | null>> = isMap(hosts)
      ? hosts.toJSON()
      : {};
    return Object.entries(written).flatMap(([name, vars]): Machine[] => {
      const { ansible_port: sshPort, node_ip: address, kubeconfig_server: server } = vars ?? {};
      if (typeof sshPort !== 'number' || typeof address !== 'string') return [];
      const apiPort = /^https:\/\/127\.0\.0\.1:(\d+)$/.exec(String(server))?.[1];
      return [
        { name, role, address, sshPort, ...(apiPort === undefined ? {} : { apiPort: Number(apiPort) }) },
      ];
    });
  });
}

/** The k3s version and airgap directory in an inventory of `fleet try`, unless the user has changed it to a template. */
export function releaseIn(text: string): Release | undefined {
  const vars = parseDocument(text).getIn(['k3s_cluster', 'vars']);
  const { k3s_version: version, airgap_dir: folder }: Partial<Record<string, unknown>> = isMap(vars)
    ? vars.toJSON()
    : {};
  const isPlain = (value: unknown): value is string => typeof value === 'string' && !value.includes('{{');
  return isPlain(version) && isPlain(folder) ? { version, folder } : undefined;
}

/** Adds missing machines to an inventory, and sets the k3s version if one is given. The user's edits are preserved. */
export function withMachines(text: string, machines: readonly Machine[], release?: Release): string {
  const document = parseDocument(text);
  let hasChanged = false;
  for (const machine of machines) {
    const path = ['k3s_cluster', 'children', machine.role, 'hosts'];
    if (document.hasIn([...path, machine.name])) continue;
    // An empty map is written as {}, which would stay on one line.
    if (!isMap(document.getIn(path)) || (document.getIn(path) as { items: unknown[] }).items.length === 0)
      document.setIn(path, document.createNode({}));
    document.setIn([...path, machine.name], document.createNode(hostVars(machine)));
    hasChanged = true;
  }
  if (release !== undefined) {
    for (const [name, value] of Object.entries(versionVars(release))) {
      if (document.getIn(['k3s_cluster', 'vars', name]) === value) continue;
      document.setIn(['k3s_cluster', 'vars', name], value);
      hasChanged = true;
    }
  }
  return hasChanged ? document.toString({ lineWidth: 0 }) : text;
}
