import { Secret } from '../../core/secrets/secret.ts';
import { type Plan, refuse, unchanged } from '../../engine/step.ts';
import type { InUse } from '../facts/in-use.ts';
import type { Installation } from '../facts/installation.ts';
import { askReports, type NetworkReports, networkAround } from '../network/addresses.ts';
import { agentJoinUrl } from '../network/join-url.ts';
import { joinedBy, setVariable } from '../node/install-environment.ts';
import { k3sNode } from '../node-view/node.ts';
import { askInstallation, askService } from '../node-view/queries.ts';
import { restoreStep } from './restore-step.ts';

interface Observed {
  readonly there: Installation;
  readonly inUse: InUse;
  readonly reports: NetworkReports;
}

/** The machine that replaces a lost server may have another address. Other changes of the inventory are left to `fleet up`. */
export const k3sRestoreAddressStep = restoreStep<string, Observed>({
  name: 'k3s_restore_address',
  nodeEffect: 'live',
  summary: 'The agent will start with an address at which the restored cluster answers.',
  does: 'update the server address',
  part: ({ source }) => source.server,
  look(_target, host) {
    const node = k3sNode(host);
    return {
      there: askInstallation(node),
      inUse: askService(node),
      reports: askReports(node, host.fleet, node.servers),
    };
  },
  plan({ there, inUse, reports }, target, host): Plan<Observed> {
    const current = joinedBy(there);
    if (current === undefined) return unchanged('its config file has the address of the cluster');
    const node = k3sNode(host);
    const desired = agentJoinUrl(node, host, networkAround(node, host.fleet, reports), current, target);
    if (current === desired) return unchanged(`it finds the cluster at ${desired}`);
    if (there.env.get('K3S_URL')?.reveal() !== current) {
      return refuse(
        `its unit has the address ${current} among its arguments, and the cluster is now at ${desired}`,
        'Run fleet up, which rewrites the unit. Then run the same restore again to finish it.',
      );
    }
    return {
      ...setVariable({ there, inUse }, 'K3S_URL', new Secret(desired), `the cluster is now at ${desired}`),
      diff: [{ subject: 'address at which k3s-agent finds the cluster', before: current, after: desired }],
    };
  },
});
