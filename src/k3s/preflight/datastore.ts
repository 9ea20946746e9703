import { type PortState, tcpPort } from '../../ansible/facts/port.ts';
import { ask, type Queries } from '../../engine/fact.ts';
import { type HostView, type Plan, refuseWith, unchanged, unchangedBut } from '../../engine/step.ts';
import { k3sNode } from '../node-view/node.ts';
import { nodeStep } from '../node-view/node-step.ts';
import { k3sSetting } from '../node-view/written-settings.ts';
import { assumedRelease, isNewerThanKnown } from '../rules/supported-releases.ts';
import { flagValue } from '../systemd/command-line.ts';
import {
  datastoreEndpointMalformed,
  datastoreInMemory,
  datastoreNotShared,
  datastoreUnchecked,
  datastoreUnreachable,
  passwordInArguments,
} from './error-codes.ts';
import { type DatastoreEndpoint, datastoreEndpoint } from './rules/datastore-endpoint.ts';

type Observed = Readonly<Record<string, PortState>>;

const connectTimeoutS = 3;
const setting = 'datastore-endpoint';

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
    const value = endpointSetting(host);
    if (value === undefined) return unchanged('it uses no external database');
    const endpoint = datastoreEndpoint(value);
    const isNewer = isNewerThanKnown(assumedRelease(node.settings.k3sVersion).version);
    if (endpoint === undefined || (endpoint.kind === 'unknown' && !isNewer)) {
      return refuseWith(datastoreEndpointMalformed({ setting }));
    }
    const { kind, shown: database } = endpoint;
    if ((kind === 'sqlite' || kind === 'memory') && node.servers.length > 1) {
      return refuseWith(datastoreNotShared({ setting, database }));
    }
    const states = Object.values(observed);
    if (states.length > 0 && states.every((state) => state === 'closed')) {
      return refuseWith(datastoreUnreachable({ setting, database, host: host.name }));
    }
    const because =
      states.length === 0 ? `fleet does not test the connection to ${database}` : `${database} answers`;
    if (kind === 'memory') return unchangedBut(because, datastoreInMemory({ setting }));
    if (kind === 'unknown' && host.name === node.servers[0])
      return unchangedBut(because, datastoreUnchecked({ setting, database }));
    const hasPassword = flagValue(node.extraArgs, '--datastore-endpoint')?.includes('@') === true;
    return hasPassword
      ? unchangedBut(because, passwordInArguments({ setting, database }))
      : unchanged(because);
  },
});

/** Contains a password: never show it. */
function endpointSetting(host: HostView): string | undefined {
  const node = k3sNode(host);
  return node.role === 'agent' ? undefined : k3sSetting(node, setting);
}

function endpointOf(host: HostView): DatastoreEndpoint | undefined {
  const value = endpointSetting(host);
  return value === undefined ? undefined : datastoreEndpoint(value);
}
