import { type PortState, tcpPort } from '../../ansible/facts/port.ts';
import { ask, type Queries } from '../../engine/fact.ts';
import { type HostView, type Plan, refuse, unchanged, unchangedBut } from '../../engine/step.ts';
import { k3sNode } from '../node/node.ts';
import { nodeStep } from '../node/node-step.ts';
import { k3sSetting } from '../node/written-settings.ts';
import { flagValue } from '../rules/command-line.ts';
import { type DatastoreEndpoint, datastoreEndpoint } from './rules/datastore-endpoint.ts';

type Observed = Readonly<Record<string, PortState>>;

const connectTimeoutS = 3;

/**
 * k3s exits and restarts forever if its database does not answer, so this is checked before any change. Only k3s itself
 * can check the login, when it starts.
 */
export const k3sDatastoreStep = nodeStep<Observed>({
  name: 'k3s_datastore',
  summary:
    'The server can reach the database of datastore-endpoint, or one of several addresses. Changes nothing.',
  readsOnly: true,
  look(_node, host): Queries<Observed> {
    const targets = endpointOf(host)?.targets ?? [];
    return Object.fromEntries(
      targets.map(({ address, port }) => [
        `${address}:${port}`,
        ask(tcpPort(address, port, connectTimeoutS)),
      ]),
    );
  },
  plan(observed, node, host): Plan<Observed> {
    const setting = endpointSetting(host);
    if (setting === undefined) return unchanged('it uses no external database');
    const endpoint = datastoreEndpoint(setting);
    if (endpoint === undefined) {
      return refuse(
        'datastore-endpoint has a format that k3s does not support',
        'Write it as postgres://USER:PASSWORD@HOST:5432/DATABASE, mysql://USER:PASSWORD@tcp(HOST:3306)/DATABASE, or https://HOST:2379,https://HOST:2379 for etcd.',
        'DATASTORE_ENDPOINT',
      );
    }
    const states = Object.values(observed);
    if (states.length === 0) return unchanged(`${endpoint.shown} is on the host itself`);
    if (states.every((state) => state === 'closed')) {
      return refuse(
        `the database ${endpoint.shown} cannot be reached from ${host.name}`,
        'Start the database, or check its address, the name resolution of the host, and the firewalls in between.',
        'DATASTORE_UNREACHABLE',
      );
    }
    const written = flagValue(node.extraArgs, '--datastore-endpoint');
    if (written === undefined || !written.includes('@')) return unchanged(`${endpoint.shown} answers`);
    return unchangedBut(`${endpoint.shown} answers`, {
      code: 'PASSWORD_IN_ARGUMENTS',
      message: `extra_server_args contains the password of ${endpoint.shown}: every user of the node can read the command line of k3s`,
      fix: 'Move datastore-endpoint to server_config_yaml, which only root can read on the node.',
    });
  },
});

/** Contains a password: never show it. */
function endpointSetting(host: HostView): string | undefined {
  const node = k3sNode(host);
  return node.role === 'agent' ? undefined : k3sSetting(node, 'datastore-endpoint');
}

function endpointOf(host: HostView): DatastoreEndpoint | undefined {
  const setting = endpointSetting(host);
  return setting === undefined ? undefined : datastoreEndpoint(setting);
}
