import { declareError, runAgain } from '../../../core/declare-error.ts';
import { nameList } from '../../../core/wording.ts';

interface Losses {
  /** See `scopeOf`. */
  readonly scope: string;
  readonly failures: readonly { readonly message: string; readonly cause: string }[];
}

/** Further lines are only counted. */
const maxLines = 6;

function firstOf(texts: readonly string[]): readonly string[] {
  const all = [...new Set(texts.flatMap((text) => text.split('\n')))];
  return all.length > maxLines ? [...all.slice(0, maxLines), `and ${all.length - maxLines} more`] : all;
}

function messageOf({ scope, failures }: Losses): string {
  return [`${scope}:`, ...firstOf(failures.map(({ message }) => message))].join('\n');
}

function causesOf({ failures }: Losses): string {
  return `Likely cause: ${firstOf(failures.map(({ cause }) => cause)).join('\n')}`;
}

const example: Losses = {
  scope: 'pods on different nodes cannot reach each other',
  failures: [
    {
      message:
        'agent1 does not reach 10.42.0.3 on server1 (vxlan from eth0 (192.0.2.21) to 192.0.2.11 port 8472/udp)',
      cause: '8472/udp is dropped between the nodes.',
    },
  ],
};

export const podNetworkBroken = declareError('POD_NETWORK_BROKEN', {
  explanation:
    'Packets between the pods of two nodes, to cluster DNS, from a pod to the API, or from the API server to a kubelet were lost repeatedly. docs/networks.md describes the test.',
  message: messageOf,
  fix: causesOf,
  example,
});

export const podNetworkCut = podNetworkBroken.variant({
  message: (details: Losses & { readonly changed: readonly string[] }) =>
    `the rollout has stopped, because paths that worked before the change of ${nameList(details.changed)} fail now; ${messageOf(details)}`,
  fix: (details, context) =>
    `${causesOf(details)}\nRepair that or revert the change, and ${runAgain(context)}. If the change needs this cut until all nodes have it, add -e pod_network_test=false.`,
  example: { ...example, changed: ['agent1'] },
});
