import { ask } from '../../engine/fact.ts';
import { unchanged, unchangedBut } from '../../engine/step.ts';
import { k3sTraces } from '../facts/traces.ts';
import { placesOf } from '../node/k3s-places.ts';
import { loginName } from '../node/node.ts';
import { nodeStep } from '../node/node-step.ts';
import { keptPhrases } from './absent.ts';
import { k3sLeftovers } from './facts/leftovers.ts';

export const k3sLeftoversStep = nodeStep({
  name: 'k3s_leftovers',
  summary:
    'Reports what is still on the host after k3s was removed, because others may use it or only a reboot removes it. Changes nothing.',
  examples: ['- k3s_leftovers:\n  when: not ansible_check_mode\n'],
  look: (node, host) => ({
    left: ask(k3sLeftovers(node.settings.k3sServerLocation, loginName(host))),
    traces: ask(k3sTraces(placesOf(node))),
  }),
  plan({ left, traces }, _node, host) {
    const found = [
      ...left.paths,
      ...left.devices.map((device) => `the network device ${device}`),
      ...left.processes.map((process) => `process ${process}`),
      ...keptPhrases(traces.kept),
    ];
    if (found.length === 0) return unchanged('nothing is left');
    return unchangedBut(`left: ${found.join(', ')}`, {
      code: 'LEFT_BEHIND',
      message: `${host.name} still has ${found.join(', ')}`,
      fix: 'fleet keeps these, because others may use them. Remove files by hand if you do not need them. Devices and processes end with a reboot. Snapshots and token files contain secrets of the cluster.',
    });
  },
});
